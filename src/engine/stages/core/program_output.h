#pragma once
/// Says where a Runner puts the results of the user's program (--exec, --pipe or --jq). Results are
/// held until commit(), and are then stored together with the positions of their input, or not at
/// all.
///
/// GroupTransaction implements it for `spool consume`, and CheckpointedOutput for `spool produce`
/// and `spool replay`. Runners use it through ResultTransaction and ResultBuilder.
///
/// An `id` is the number by which the runner knows an input partition. In consume, a partition gets
/// a new id each time that it is assigned. A position is the offset of the next record to process.

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "backend/key_mismatch.h"
#include "backend/producer.h"

namespace spool {

/// A route: the target topic for the results of one input partition, and how to partition them.
struct ResultRoute {
  /// Says where a plain copy of an input record with a key would go.
  enum class Copies : std::uint8_t {
    kAreHashed,      ///< The partitioner chooses, as when the partition counts differ.
    kKeepPartition,  ///< It keeps its partition number, if the target has that partition.
    kPinned,         ///< It follows its partition, as do all results (--partitions keep).
  };
  TopicProducer* topic = nullptr;
  Copies copies = Copies::kAreHashed;
  /// The partitioner may place a result without a key. This is false in a replay, where such a
  /// result follows its input (rule 5 of result_partition.h).
  bool spreads = true;
  /// The retention of the input topic, for results that keep their time. It is null in produce.
  SourceRetention* source = nullptr;
};

class ProgramState;

/// Maps the id of an input partition to the offset below which all its records are processed.
using InputPositions = std::map<int, Offset>;

/// A block of results without keys or headers.
struct ResultLines {
  /// It is not empty. Its last byte is the delimiter, which ends each value.
  std::string_view text;
  TimestampMs timestamp;
  RecordOrigin first;  ///< This is the origin of the first line.
};
/// Sends each line as a record without a key or headers, and builds batches straight from the text
/// where the producer can. Returns false if the producer has failed; Producer::finish() has the
/// error.
[[nodiscard]] bool send_lines(TopicProducer& topic, PartitionId partition, ResultLines lines);

/// Call resolve_commit() first, and again whenever state() is not kReady. A transaction is a series
/// of add() calls, which ends in one of two ways:
///
/// - commit() stores the results, and release() then reports their input as done.
/// - discard() drops the results.
///
/// If commit() returns an error, the caller takes the first of these steps that applies:
///
/// - If a broker has refused a result that is to be dead-lettered, call abandon(). If that returns
///   true, the records are read again, so that the caller can search for the bad one.
/// - If outlasts() is true for the error, call resolve_commit() later. If that returns true, the
///   commit has succeeded after all, so call release(). If it returns false, repeat commit().
/// - Otherwise the error is final, and nothing more may be committed.
///
/// The RecordOrigin of an added result has the partition id and the offset of its input. Only the
/// runner's thread uses the output.
class ProgramOutput {
 public:
  virtual ~ProgramOutput() = default;

  enum class State : std::uint8_t {
    kReady,
    kInDoubt,  ///< The last commit has failed, but may have taken effect.
    kBroken,   ///< The producer must be replaced, as after an outage. No result is held.
  };
  [[nodiscard]] virtual State state() const { return State::kReady; }
  /// Makes the output State::kReady, and opens the topics if need be. Returns true only if the last
  /// commit was in doubt and turns out to have taken effect.
  [[nodiscard]] virtual Result<bool> resolve_commit() { return false; }

  // The topics that the next functions return serve to validate results and to choose partitions.
  // They are valid until the next resolve_commit().
  /// Returns the target topic for the results of an input partition, with its partitioning rules.
  [[nodiscard]] virtual ResultRoute route(int id) = 0;
  /// Does the same for a result that names its `topic`, as it may with several --to options.
  /// Returns nullopt if the caller is to use route() instead.
  /// It may create a topic that matches a pattern, and returns Errc::kInvalid if it will not.
  [[nodiscard]] virtual Result<std::optional<ResultRoute>> route_to(std::string_view /*topic*/,
                                                                    int /*id*/) {
    return std::nullopt;
  }
  /// Returns the topic of --dead-letter, or null without that option.
  [[nodiscard]] virtual TopicProducer* dead_letters() = 0;
  /// Returns the store of --state, or null without that option.
  [[nodiscard]] virtual ProgramState* program_state() { return nullptr; }

  /// Returns what the job, also in earlier runs, has learnt about the keys of its rows in a target.
  [[nodiscard]] virtual KeyMismatch key_mismatch(const std::string& /*topic*/) {
    return KeyMismatch::kNone;
  }
  /// Raises that value. It is saved no later than the next results.
  virtual void raise_key_mismatch(const std::string& /*topic*/, KeyMismatch /*mismatch*/) {}

  /// Holds a validated result or dead letter for the next commit. It copies the record.
  [[nodiscard]] virtual Result<void> add(TopicProducer& topic, PartitionId partition,
                                         const ProducerRecord& record) = 0;
  [[nodiscard]] virtual Result<void> add_lines(TopicProducer& topic, PartitionId partition,
                                               const ResultLines& lines) = 0;
  /// Returns how many partitions the open targets have, or 0 if that is unknown.
  [[nodiscard]] virtual std::size_t partition_count() const { return 0; }
  /// Returns how many bytes of results one commit should have, so that its transaction does not
  /// time out, and their buffer can be used again.
  [[nodiscard]] virtual std::size_t bytes_max() const { return SIZE_MAX; }
  /// Drops the held results.
  virtual void discard() = 0;

  enum class Commit : std::uint8_t {
    kDone,
    kLater,      ///< The commit must be repeated, and nothing may be added until then.
    kAbandoned,  ///< The results are dropped, and their records come again under new ids.
  };
  /// Stores the held results and `positions` atomically. It requires State::kReady.
  [[nodiscard]] virtual Result<Commit> commit(const InputPositions& positions) = 0;
  /// Starts sending the held results in the background, so that those of the next transaction can
  /// be added meanwhile. Returns false if the output cannot do that. After true, commit() covers
  /// only the results that were sent ahead, and discard() drops only those added since.
  [[nodiscard]] virtual bool send_ahead() { return false; }
  /// Returns whether commit() would have to wait for the results that were sent ahead.
  [[nodiscard]] virtual bool is_sending() const { return false; }
  /// Says how many input records the next commit() completes, including dead-lettered ones.
  virtual void set_record_count(std::int64_t /*count*/) {}
  /// Returns whether an error of resolve_commit() or commit() is temporary, such as an outage that
  /// is to be waited out. If so, the caller tries again later.
  [[nodiscard]] virtual bool outlasts(const Error& /*error*/) { return false; }
  /// Gives up a failed commit(): drops the results, and has their records read again under new ids.
  /// Returns false, and does nothing, if the records cannot be read again.
  [[nodiscard]] virtual bool abandon(const InputPositions& /*positions*/) { return false; }
  /// Reports that the records below `positions` need nothing more: their results are committed, or
  /// they had none to store. In consume, released positions are then committed in the background.
  virtual void release(const InputPositions& /*positions*/) {}
  /// Commits the released positions now.
  [[nodiscard]] virtual Result<void> commit_released() { return {}; }
  /// Returns whether the partition has a released position that is not committed yet.
  [[nodiscard]] virtual bool has_uncommitted_release(int /*id*/) { return false; }
  /// Returns the partition's position, as it was last committed or released.
  [[nodiscard]] virtual Offset position(int id) = 0;

  /// Commits a position without results, with `text` as its metadata. spool counts its own crashes
  /// there. Any later commit clears the metadata. Returns false if the group is rebalancing, so
  /// that the caller must try again.
  [[nodiscard]] virtual Result<bool> commit_with_metadata(int id, Offset position,
                                                          const std::string& text) = 0;
  /// Returns the metadata of the partition's last commit, or nullopt if an outage hides it for now.
  [[nodiscard]] virtual Result<std::optional<std::string>> committed_metadata(int id) = 0;
};

}  // namespace spool
