#pragma once
/// Implements `spool consume --state TOPIC`, which gives the user's program a key-value store for
/// each input partition. The program prints updates, which go to the same partition of the state
/// topic, in the transaction that has its results and offsets. When it starts, it reads its state
/// from the file $SPOOL_STATE, which has a line {"partition":P,"key":K,"value":V} for each key.
///
/// GroupTransaction owns it and sends the updates, ResultBuilder adds them, and the runner asks for
/// the file.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "backend/producer.h"
#include "base/long_wait.h"
#include "engine/sources/topics/sink.h"

namespace spool {

/// Call open() first, and prepare_file() before each start of the program. In each transaction,
/// call check_update() and add_update() for every update, then send_updates(), and finally
/// on_commit() or discard_updates(). One thread uses the class.
///
/// After prepare_file() returns true, the file has exactly what a read_committed consumer finds in
/// this member's partitions of the state topic. No other process writes to those partitions. So the
/// topic is read again only if the assignment changes, or 4 MiB of updates have piled up.
class ProgramState {
 public:
  ProgramState(SinkContext& context, Backend& backend) : context_(context), backend_(backend) {}
  ~ProgramState();
  ProgramState(const ProgramState&) = delete;
  ProgramState& operator=(const ProgramState&) = delete;

  /// Opens the state topic; call it first, and again for each new producer. A missing topic is
  /// created as a compacted one with as many partitions as the input topics, `sources`, need.
  /// Returns Errc::kConflict if retention would delete the state.
  [[nodiscard]] Result<void> open(Producer& producer, std::span<const TopicInfo> sources);
  /// Checks input partitions for which the group has no committed offset, before they are read.
  /// Returns Errc::kConflict if the group has already committed state for such a partition, because
  /// its records would be applied twice. Initial state that the user has written to the topic is no
  /// conflict.
  [[nodiscard]] Result<void> check_without_offsets(const std::vector<TopicPartition>& partitions);
  /// Returns Errc::kInvalid or Errc::kTooLarge if the record cannot be an update. It needs a key.
  [[nodiscard]] Result<void> check_update(PartitionId partition, ProducerRecord record);
  /// Buffers a checked update for the open transaction. A null value deletes the key.
  void add_update(PartitionId partition, const ProducerRecord& record);
  /// Sends the last update of each key. Call it before each attempt to commit. Only the first call
  /// of a transaction sends, so add no update after it. Returns false if the producer has failed.
  [[nodiscard]] bool send_updates();
  /// Keeps the updates for the next prepare_file(). Call it when the transaction has committed.
  void on_commit();
  /// Drops the updates of a transaction that is aborted.
  void discard_updates();

  /// Says which of the committed records load() gives.
  enum class Rows : std::uint8_t {
    kCurrent,  ///< The value of each key. The topic is read twice.
    /// All updates and tombstones in order, from one read. Errc::kConflict may concern a row that
    /// was replaced since, or a compaction during the read, so kCurrent may still succeed.
    kHistory,
    kTail,  ///< The same for the last few offsets only.
  };
  /// In place of prepare_file(), for $state: gives keys and values to `each`, or returns false if
  /// that must be tried again later.
  using EachRow = std::function<Result<void>(PartitionId, const RecordView&)>;
  [[nodiscard]] Result<bool> load(Rows rows, const EachRow& each);
  /// After load(): returns whether another topic has a committed record.
  [[nodiscard]] Result<bool> has_records(const std::string& name);
  /// Says how to compute the results again where a rebuild of the group cannot.
  [[nodiscard]] std::string fresh_start() const;
  // $state has one update for each key already, so it sends them itself, with this header.
  [[nodiscard]] TopicProducer& topic() const { return *topic_; }
  [[nodiscard]] const HeaderView& owner() const { return owner_; }
  [[nodiscard]] SinkContext& context() const { return context_; }

  /// Returns whether there is a file, and it was made for the partitions that this member owns now.
  [[nodiscard]] bool has_owned_file() const { return fd_ >= 0 && assignment() == file_assignment_; }
  /// Makes an up-to-date file for a program that is about to start. Returns false if that must be
  /// tried again later, because of an open transaction in the state topic or an outage. Returns
  /// Errc::kConflict if the topic lacks a partition, or has the state of another group.
  [[nodiscard]] Result<bool> prepare_file();
  /// Returns the value for $SPOOL_STATE. Each prepare_file() may change it. The path is in /proc,
  /// because the file has no name, so that a kill leaves nothing behind.
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  struct KeyHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view key) const {
      return std::hash<std::string_view>()(key);
    }
  };
  using Updates =
      std::unordered_map<std::string, std::optional<std::string>, KeyHash, std::equal_to<>>;
  class Writer;

  /// Returns the ids of the input partitions that this member owns.
  [[nodiscard]] std::vector<int> assignment() const;
  /// Reads the state from the topic. Returns false while an open transaction there is in the way.
  [[nodiscard]] Result<bool> restore(Rows rows, const EachRow& each);
  [[nodiscard]] Result<void> check_owner(const RecordView& record);
  [[nodiscard]] Error changed_while_read(const PartitionReader& reader) const;
  using EachRecord = std::function<Result<void>(const RecordView&)>;
  [[nodiscard]] Result<void> each_last_per_key(PartitionReader& reader, const EachRecord& call);
  [[nodiscard]] Result<void> each_update(PartitionReader& reader, Rows rows,
                                         const EachRecord& call);
  [[nodiscard]] Result<TopicInfo> find_topic();
  /// Fails while another group, which has written some of the state, still has offsets for it.
  [[nodiscard]] Result<void> check_former_owner(const std::string& group);
  /// Writes the state from the previous file and `changes_`.
  [[nodiscard]] Result<void> merge(Writer& out);
  /// Remembers that the partition has the key, or no longer has it. If it is the second partition
  /// to have it, returns the first.
  std::optional<PartitionId> track_key(std::string_view key, PartitionId partition, bool present);
  /// Warns once if a key has a value in two partitions, which the program probably does not intend.
  void warn_of_split_key();

  SinkContext& context_;
  Backend& backend_;
  const std::string& topic_name_ = *context_.options.group.state;
  const JobOptions& group_ = context_.options.group;
  /// Messages begin with this. A job with $state need not have that option.
  const std::string_view prefix_ = group_.aggregate ? "" : "--state: ";
  /// Each update carries this header, so that another group's state is recognized.
  const HeaderView owner_{"spool.state.group", group_.name ? *group_.name : *group_.peeked};
  TopicProducer* topic_ = nullptr;
  std::map<PartitionId, Updates> updates_;  ///< These belong to the open transaction.
  bool updates_sent_ = false;
  /// Maps the hashes of a sample of the committed keys to their partition, or to nullopt if several
  /// partitions have the key.
  std::unordered_map<std::size_t, std::optional<PartitionId>> key_partitions_;
  bool warned_of_split_key_ = false;

  std::set<std::string> former_owners_;  ///< These have passed check_former_owner().
  std::unique_ptr<Consumer> consumer_;
  /// The state topic's ends when restore() was first tried. It waits until they are stable.
  PartitionOffsets awaited_ends_;
  std::vector<int> awaited_assignment_;  ///< Those ends belong to this assignment.
  std::optional<LongWait> waiting_;
  std::vector<int> file_assignment_;  ///< The file was made for these partition ids.
  int fd_ = -1;
  std::string path_;
  /// The updates committed since the file was made. It maps the start of a line (partition and key)
  /// to the rest, or to "" for a deletion. It becomes nullopt if it grows too large.
  std::optional<std::map<std::string, std::string, std::less<>>> changes_;
  std::size_t change_bytes_ = 0;
};

}  // namespace spool
