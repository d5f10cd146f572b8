#pragma once
/// Where a Runner puts its results. They are held, and become visible together with the positions
/// of their input, or not at all.

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "backend/producer.h"
#include "engine/programs/result_partition.h"

namespace spool {

class ProgramState;

/// By the id of an input partition: all records below the offset are processed.
using InputPositions = std::map<int, Offset>;

/// A block of results without keys or headers.
struct ResultLines {
  std::string_view text;  ///< not empty; its last byte is the delimiter, which ends each value
  TimestampMs timestamp;
  RecordOrigin first;
};
/// Builds batches straight from the text where the producer can. False as TopicProducer::send().
[[nodiscard]] bool send_lines(TopicProducer& topic, PartitionId partition, ResultLines lines);

/// For the runner's thread. The RecordOrigin of a result has the id and offset of its input.
class ProgramOutput {
 public:
  virtual ~ProgramOutput() = default;

  enum class State : std::uint8_t {
    kReady,
    kInDoubt,  ///< the last commit may have taken effect although it failed
    kBroken,   ///< by an outage; nothing is held
  };
  [[nodiscard]] virtual State state() const { return State::kReady; }
  /// Opens the topics and leads to State::kReady. True if a commit in doubt has taken effect.
  [[nodiscard]] virtual Result<bool> settle() { return false; }

  // The topics serve to validate results and to choose partitions, and are valid until settle().
  /// For the results of that input partition.
  [[nodiscard]] virtual ResultRoute route(int id) = 0;
  /// For those that name a topic. nullopt unless results may choose that one.
  [[nodiscard]] virtual std::optional<ResultRoute> route_to(std::string_view /*topic*/,
                                                            int /*id*/) {
    return std::nullopt;
  }
  /// Null without --dead-letter.
  [[nodiscard]] virtual TopicProducer* dead_letters() = 0;
  /// Null without --state.
  [[nodiscard]] virtual ProgramState* program_state() { return nullptr; }

  [[nodiscard]] virtual Result<void> add(TopicProducer& topic, PartitionId partition,
                                         const ProducerRecord& record) = 0;
  [[nodiscard]] virtual Result<void> add_lines(TopicProducer& topic, PartitionId partition,
                                               const ResultLines& lines) = 0;
  /// How many bytes of results a commit can send in time.
  [[nodiscard]] virtual std::size_t bytes_max() const { return SIZE_MAX; }
  /// Drops the held results.
  virtual void discard() = 0;

  enum class Commit : std::uint8_t {
    kDone,
    kLater,      ///< it must be repeated, and nothing may be added until then
    kAbandoned,  ///< the results are dropped, and their records come again under new ids
  };
  [[nodiscard]] virtual Result<Commit> commit(const InputPositions& positions) = 0;
  /// Starts sending the held results, if it can. The next commit() is then for those alone, and
  /// discard() drops only what is added from now on.
  [[nodiscard]] virtual bool send_ahead() { return false; }
  /// After that: whether commit() would have to wait for them.
  [[nodiscard]] virtual bool is_sending() const { return false; }
  /// Before commit(): how many input records it settles, dead letters included.
  virtual void note_records(std::int64_t /*count*/) {}
  /// After an error of settle() or commit(): whether to try again later.
  [[nodiscard]] virtual bool outlasts(const Error& /*error*/) { return false; }
  /// After an error of commit(): turns it into Commit::kAbandoned, if that is possible.
  [[nodiscard]] virtual bool abandon(const InputPositions& /*positions*/) { return false; }
  /// No held result is for the records below these positions any more.
  virtual void release(const InputPositions& /*positions*/) {}
  /// What was released is committed in the background; this commits it now.
  [[nodiscard]] virtual Result<void> commit_released() { return {}; }
  [[nodiscard]] virtual bool has_uncommitted_release(int /*id*/) { return false; }
  /// The partition's position, as committed or released.
  [[nodiscard]] virtual Offset position(int id) = 0;

  /// Commits a position with a text, which any later commit clears. False: not now.
  [[nodiscard]] virtual Result<bool> set_mark(int id, Offset position, const std::string& text) = 0;
  /// nullopt: not now.
  [[nodiscard]] virtual Result<std::optional<std::string>> mark(int id) = 0;
};

}  // namespace spool
