#pragma once
/// What a Runner knows of its input. The input is a set of partitions, each with an id and with
/// records in the order of their offsets. The files of produce count as one partition.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "backend/consumer.h"
#include "format/json_type.h"

namespace spool {

/// Borrowed for the call that takes it.
struct InputRecord {
  int id = 0;
  const TopicPartition& at;
  const RecordView& stored;  ///< as the input has it, without decoding
  /// What the program reads is `text` and then `ending`.
  std::string_view text = {};
  std::string_view ending = {};
  std::optional<std::string_view> shown_key = stored.key;  ///< after decoding
  /// That the record is from. In a file, only a JSON record can name one.
  std::optional<PartitionId> partition = at.partition;
  std::shared_ptr<const JsonType> type = {};  ///< without a command: of a decoded `text`
};

/// A block of records that differ only in their values, and have no keys or headers.
struct InputLines {
  int id = 0;
  const TopicPartition& at;
  Offset first;  ///< the other offsets follow without a gap
  std::int64_t count = 0;
  TimestampMs timestamp;
  /// Each value is followed by a one-byte delimiter, and does not contain it. Only for --pipe may
  /// the last line lack its end, or be continued by the next block, which then counts it.
  std::string_view text;
  std::optional<PartitionId> partition = at.partition;
};

/// Where a record is, for messages and dead letters.
struct InputPlace {
  TopicPartition at = {};
  Offset offset = {};
  std::optional<std::string> file = {};  ///< unless it is in a topic; empty for standard input
  std::int64_t line = 0;
  std::string_view unit = "line";
  std::string path = {};  ///< for messages: where `file` is now, if it may have been rotated

  /// As "t-0 offset 5" or "'orders.log' line 6".
  [[nodiscard]] std::string text() const;
  /// As "t-0 is not committed from offset 5".
  [[nodiscard]] std::string uncommitted() const;
};

/// For the runner's thread.
class ProgramInput {
 public:
  virtual ~ProgramInput() = default;

  struct Status {
    bool has_records = false;  ///< a record is waiting, or on its way
    bool caught_up = false;
    bool finished = false;   ///< no further record will come
    bool revoking = false;   ///< its group waits for it
    bool in_flight = false;  ///< records were taken, and are not committed
    Offset start = {};
  };
  /// nullopt once the partition is lost, or has got another id.
  [[nodiscard]] virtual std::optional<Status> find(int id) const = 0;
  using Among = std::function<bool(int id)>;
  /// Status::has_records of any partition, or of any that `among` selects.
  [[nodiscard]] virtual bool has_records(const Among& among = {}) const = 0;
  /// Whether no record will come unless more partitions are assigned.
  [[nodiscard]] virtual bool ended() const = 0;
  /// Whether partitions are about to be assigned.
  [[nodiscard]] virtual bool expects_partitions() const { return false; }
  /// Whether the input gets no more records until those it has are committed.
  [[nodiscard]] virtual bool pressed() const { return false; }
  /// Whether no record will come before the next commit.
  [[nodiscard]] bool stands() const { return ended() || (pressed() && !has_records()); }

  /// For records that were taken and will not be completed.
  virtual void give_back(std::int64_t records) = 0;
  /// The partition's records come again from `offset`.
  virtual void rewind(int id, Offset offset) = 0;
  /// While this is set, a rebalance waits, and no partition stops short of its end.
  virtual void hold_partitions(bool /*held*/) {}
  /// For a runner that waits by itself: keeps up the membership in a group.
  [[nodiscard]] virtual Result<void> keep_alive() { return {}; }
  /// The program is at work, which is no idle time for --timeout.
  virtual void note_activity() {}

  /// Of a record that is not committed yet.
  [[nodiscard]] virtual InputPlace place(const TopicPartition& at, Offset offset) const = 0;
  /// Whether a result that names this topic may just repeat its input.
  [[nodiscard]] virtual bool has_topic(const std::string& name) const = 0;
  /// True only the first time that the job has a result for a topic which is not among its targets.
  [[nodiscard]] virtual bool is_first_unlisted() { return true; }
};

}  // namespace spool
