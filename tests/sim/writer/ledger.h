#pragma once
/// The oracle: every record that the source ever had, and how often the target may have it.

#include <map>
#include <vector>

#include "topic.h"

namespace spool::sim {

class Ledger {
 public:
  struct Entry {
    Record record;
    int stream = 0;
    int least = 1;
    int most = 1;
    bool loose = false;       ///< exempt from the order
    bool unreported = false;  ///< retention has deleted it, and no command has said so
    int by_rival = 0;         ///< how often another member of the group has stored it
  };
  /// The value of a record of another writer.
  static constexpr std::string_view kForeign = "foreign";

  Ledger(World& world, const Plan& plan) : world_(world), plan_(plan) {}

  /// A record with a value of its own. An aborted one must not be copied.
  [[nodiscard]] Record add(int stream, bool aborted = false);
  [[nodiscard]] std::string random_key() { return fmt::format("k{}", world_.pick(0, 11)); }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

  /// The stream has lost all its other records, perhaps before they were copied.
  void keep_only(int stream, std::span<const Record> records);
  /// A restore has taken the records from that index on from both the source and the target.
  void withdraw_from(std::size_t first);
  /// Retention has deleted these records. A job that had begun to copy their stream must report
  /// those that it has not copied.
  void expect_report(std::span<const Record> records);
  void note_report(int stream);
  /// These records may be stored once more, for example because they begin a new file too.
  void repeat(std::span<const Record> records);
  /// Another member of the group has committed the record, which counts as a copy in the target.
  void note_rival_commit(const Record& record);
  // For the records that exist now.
  void allow_duplicates();
  void allow_losses();

  /// Throws if a record is in the target too often or out of order. Otherwise returns the first
  /// one that it lacks among the first `count`, if any.
  [[nodiscard]] std::optional<std::string> check(Topic& target, std::size_t count);
  /// Throws unless the records from index `first` on were hashed into all partitions of the target.
  void check_hashed(Topic& target, std::size_t first) const;
  /// Throws unless each long record is either in the target or a dead letter, and no other one is a
  /// dead letter. Only those of a replay may repeat.
  void check_dead_letters(Topic& target, Topic& dead) const;

 private:
  [[nodiscard]] std::size_t index_of(const Record& record) const;

  World& world_;
  const Plan& plan_;
  std::vector<Entry> entries_;
};

}  // namespace spool::sim
