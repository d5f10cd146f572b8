#pragma once
/// Fills the tables of `consume --lookup` from their topics, and keeps them current. A LookupTable
/// holds the rows, and jq expressions read it.
///
/// A record must see every change to a table that was committed before the record was. So the
/// RecordFeed calls cover() after it has fetched a record at or beyond
/// ConsumedPartition::covered, and before it evaluates that record.

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "backend/backend.h"
#include "engine/sources/topics/subscription.h"
#include "format/jq/lookup_table.h"
#include "format/schema/serde.h"

namespace spool {

/// Waits for the transactions that were open when the offsets of `log` were loaded. Such a
/// transaction hides later rows that are committed, and may be the load of the table.
[[nodiscard]] Result<void> await_transactions(Consumer& consumer, Fetcher& log);

/// The loader reads with a consumer of its own, which has no group. No thread may evaluate a jq
/// expression during its calls; see Sink::drain(). A call fails in these cases:
/// - With Errc::kCancelled after a signal.
/// - With Errc::kTimeout if a transaction in a table's topic stays open for the time of --timeout.
/// - With Errc::kIo if the tables together need more than half of the usable memory.
class TableLoader {
 public:
  /// An idle job catches up this often, so that no tombstone is compacted away unread.
  static constexpr std::int64_t kIdleMs = 10'000;

  /// Reads the topic of each of query_tables() to its end. A run that commits and has no
  /// --follow leaves that to the cover() of its first record, unless `is_needed_at_once`. `like`
  /// has the options of the command's own consumer, and `schemas` its registry. Fails if a topic is
  /// missing, has no keys or only binary values, or has lost its oldest records while a broker's
  /// default retention applies to it.
  [[nodiscard]] static Result<std::unique_ptr<TableLoader>> open(
      Backend& backend, const ConsumerOptions& like, const schema::SerdeOptions& schemas,
      bool is_needed_at_once);
  /// Reads what is new in the tables, and then advances ConsumedPartition::covered of the inputs.
  /// If `current` is not null, its current record is covered afterwards.
  [[nodiscard]] Result<void> cover(std::list<ConsumedPartition>& inputs,
                                   ConsumedPartition* current);
  /// Reads what is new in the tables if the last read is kIdleMs ago. Does not wait for open
  /// transactions.
  [[nodiscard]] Result<void> catch_up_if_idle();

 private:
  /// A reader whose `start` is the first offset that the table lacks.
  struct TablePartition : PartitionReader {
    using PartitionReader::PartitionReader;
    /// In a followed directory, this becomes ready when the partition changes. It is never read.
    std::unique_ptr<Fetcher> watch;
    /// The table has all of the partition, as of the last time that `watch` was cleared.
    bool is_current = false;
  };
  struct Source {
    TopicInfo topic;
    std::shared_ptr<LookupTable> table;
    std::vector<std::unique_ptr<TablePartition>> readers = {};
    bool has_records = false;
    bool has_keys = false;
    bool has_text = false;
  };
  [[nodiscard]] Result<void> check_usable(const Source& source) const;
  [[nodiscard]] Result<void> add_partitions(Source& source);
  [[nodiscard]] Result<std::vector<PartitionReader*>> changed_partitions();
  [[nodiscard]] Result<void> apply(Source& source, const PartitionReader& reader);
  [[nodiscard]] Result<void> check_memory() const;
  [[nodiscard]] Result<void> read(PartitionReader& reader);
  [[nodiscard]] Result<void> read_to_ends(bool awaits_transactions);
  [[nodiscard]] Result<void> catch_up(bool awaits_transactions);

  Backend* backend_ = nullptr;
  std::unique_ptr<Consumer> consumer_;
  schema::Serdes serdes_;
  std::vector<Source> sources_;
  std::size_t bytes_max_ = 0;  ///< All tables together may take this much memory.
  bool is_loaded_ = false;     ///< The tables have been read to their ends, and found usable.
  std::int64_t caught_up_ms_ = 0;
  std::int64_t records_read_ = 0;  ///< This counts the records of the current catch-up.
  std::string key_;                ///< These two hold the decoded parts of a record.
  std::string value_;
};

}  // namespace spool
