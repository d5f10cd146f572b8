#pragma once
/// Describes the records that the user's program (--exec, --pipe or --jq) processes, so that a
/// Runner works alike in `spool consume`, `produce` and `replay`.
///
/// The input is a set of partitions, each with records in the order of their offsets. The files of
/// produce count as one partition. A partition has an integer id. In consume it gets a new id each
/// time that it is assigned, so work under an old id is known to be outdated.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "backend/consumer.h"
#include "format/json_type.h"

namespace spool {

struct RecordContext;

/// One record for a Runner. It borrows its data, which is valid only during the call that gets it.
struct InputRecord {
  int id = 0;  ///< This identifies the input partition.
  const TopicPartition& at;
  const RecordView& stored;  ///< This is the record as the input has it, without decoding.
  /// The program reads `text` and then `ending`.
  std::string_view text = {};
  std::string_view ending = {};
  /// The key as its schema decodes it. Without a schema, this is the stored key.
  std::optional<std::string_view> decoded_key = stored.key;
  /// The partition that the record comes from. In a file, only a JSON record can name one.
  std::optional<PartitionId> partition = at.partition;
  /// The type of `text` if a schema has decoded it. It is set only for --jq and other work that
  /// starts no external command.
  std::shared_ptr<const JsonType> type = {};
  const RecordContext* decoded = nullptr;  ///< It replaces `text` for --to-table and --to-file.

  /// Returns whether `key` stands for the record's key: as it is decoded, or as $key gives it.
  [[nodiscard]] bool has_key(std::optional<std::string_view> key) const;
};

/// A block of records that differ only in their values, and have no keys or headers. Handing over a
/// block is faster than handing over each record.
struct InputLines {
  int id = 0;
  const TopicPartition& at;
  Offset first;  ///< The other offsets follow this one without a gap.
  std::int64_t count = 0;
  TimestampMs timestamp;
  /// The values, each followed by a one-byte delimiter that no value contains. For --pipe only, the
  /// last line may lack its delimiter. That line may also continue in the next block, and then
  /// belongs to that block's `count`.
  std::string_view text;
  std::optional<PartitionId> partition = at.partition;
};

/// Says where a record is, for messages and for the headers of dead letters.
struct InputPlace {
  TopicPartition at = {};
  Offset offset = {};
  /// The name of the record's file. It is empty for standard input, and unset for a topic.
  std::optional<std::string> file = {};
  std::int64_t line = 0;           ///< The record's number in the file.
  std::string_view unit = "line";  ///< What `line` counts: "line" or "record".
  /// The current path of `file`, which may have been rotated. Messages prefer it unless it is
  /// empty.
  std::string path = {};

  /// Returns a text such as "t-0 offset 5" or "'orders.log' line 6".
  [[nodiscard]] std::string text() const;
  /// Returns a text such as "t-0 is not committed from offset 5".
  [[nodiscard]] std::string uncommitted() const;
};

/// Lets a Runner ask about its input and rewind it; the records themselves are pushed to the
/// runner. InputQueue implements it for produce and replay, and SubscribedInput for consume. Only
/// the runner's thread uses it.
class ProgramInput {
 public:
  virtual ~ProgramInput() = default;

  /// The state of one partition.
  struct Status {
    bool has_records = false;  ///< A record is waiting, or is being fetched.
    bool caught_up = false;    ///< All records that exist now have been read.
    bool finished = false;     ///< No further record will come.
    bool revoking = false;     ///< A rebalance waits for the partition to be released.
    bool in_flight = false;    ///< The runner has records that are not committed.
    Offset start = {};         ///< Reading has started at this offset.
  };
  /// Returns nullopt once the partition is lost, or has been assigned again under another id.
  [[nodiscard]] virtual std::optional<Status> find(int id) const = 0;
  using Among = std::function<bool(int id)>;
  /// Returns whether any partition has records waiting. A non-empty `among` selects the partitions.
  [[nodiscard]] virtual bool has_records(const Among& among = {}) const = 0;
  /// Returns whether no record will come unless more partitions are assigned.
  [[nodiscard]] virtual bool ended() const = 0;
  /// Returns whether partitions are about to be assigned.
  [[nodiscard]] virtual bool expects_partitions() const { return false; }
  /// Returns whether the input reads no more records until those that it has are committed.
  [[nodiscard]] virtual bool needs_commit() const { return false; }
  /// Returns whether the runner will get no record before its next commit.
  [[nodiscard]] bool is_exhausted() const { return ended() || (needs_commit() && !has_records()); }

  /// Subtracts `records` from the count of records read. The runner calls it for records that it
  /// has accepted but will not complete.
  virtual void give_back(std::int64_t records) = 0;
  /// Makes the partition's records come again from `offset`, which must not be committed yet.
  virtual void rewind(int id, Offset offset) = 0;
  /// Makes a rebalance wait while `held` is true, so that a run of --pipe can read each partition
  /// to its end.
  virtual void hold_partitions(bool /*held*/) {}
  /// Keeps up the membership in a group. A runner calls it while it waits in a loop of its own.
  [[nodiscard]] virtual Result<void> keep_alive() { return {}; }
  /// Reports that the program is working, so that --timeout does not count this time as idle.
  virtual void on_activity() {}

  /// Returns where a record is. The record must not be committed yet.
  [[nodiscard]] virtual InputPlace place(const TopicPartition& at, Offset offset) const = 0;
  /// Returns whether `name` is the topic of the partition `id`, or without an id of any partition.
  [[nodiscard]] virtual bool has_topic(const std::string& name, std::optional<int> id) const = 0;
};

}  // namespace spool
