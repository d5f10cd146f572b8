#pragma once
/// Where `consume` delivers records: to standard output, to the commands of --exec, or to a topic.

#include <memory>

#include "backend/producer.h"
#include "backend/signals.h"
#include "format/framing.h"
#include "reading/printer.h"
#include "reading/subscription.h"
#include "runtime/common.h"
#include "runtime/output.h"

namespace spool {

/// Which partition a result goes to.
enum class ResultPartition : std::uint8_t {
  kNamedOrLikeInput,  ///< the one it names; else by its key, or without one as its input
  kNamed,             ///< else the partitioner's
  kByKey,             ///< or without one as its input
  kInputUnlessMoved,  ///< by another key, or by naming another one
  kInput,
};

/// What produce and replay decide for the records that they give to a program.
struct Upstream {
  struct Route {
    std::string to;
    ResultPartition partition = ResultPartition::kNamedOrLikeInput;
  };
  std::map<std::string, Route> routes;                 ///< by input topic
  std::function<std::unique_ptr<Producer>()> results;  ///< holds them until a commit
  /// Applies the command's options to a result of the record at that offset. May be empty.
  std::function<Result<void>(Offset, ProducerRecord&)> shape;
  // Set where the records come from files.
  std::optional<FramingOptions> framing;  ///< of the results
  std::function<std::pair<std::string, std::int64_t>(Offset)> file_and_line;
  /// A command has succeeded without reading all of the records [from, to).
  std::function<void(Offset from, Offset to)> on_unread;
};

/// What the loop shares with its sink.
struct SinkContext {
  const ConsumeOptions& options;
  const Common& common;
  const Printer& printer;
  Output& output;
  const Delivery& delivery;
  Committer& committer;
  Subscription& subscription;
  std::int64_t records = 0;      ///< delivered so far
  std::int64_t activity_ms = 0;  ///< of the last record or acknowledgement, for --timeout
  const Upstream* upstream = nullptr;
  bool pressed = false;  ///< the input gets no more records until those it has are committed

  [[nodiscard]] bool reads_files() const { return upstream != nullptr && upstream->file_and_line; }
  /// For messages, as "t-0 offset 5" or "'orders.log' line 6".
  [[nodiscard]] std::string place(const TopicPartition& at, Offset offset) const;
  /// As "t-0 is not committed from offset 5".
  [[nodiscard]] std::string uncommitted(const TopicPartition& at, Offset offset) const;

  /// The loop takes each record that it delivers; the sink settles it or gives it back.
  [[nodiscard]] Account& account() const { return *common.account; }
  /// For records that were delivered and will not be completed by this assignment.
  void give_back(std::int64_t count) {
    records -= count;
    account().give_back(count);
  }
  void notice(const std::string& text) const {
    if (!common.quiet) common.say(text);
  }
  /// Whether the reader of what commands print has gone.
  [[nodiscard]] bool stdout_closed() const { return !options.group.to && delivery.reader_gone(); }
  /// Whether commands may now fail whatever their records are.
  [[nodiscard]] bool stopping() const { return pending_signal() != 0 || stdout_closed(); }
  [[nodiscard]] bool counted() const { return options.count && records >= *options.count; }
  /// Whether a record is waiting to be delivered.
  [[nodiscard]] bool has_input() const { return !counted() && subscription.has_records(); }
  /// Whether no record will come unless more partitions are assigned.
  [[nodiscard]] bool input_ended() const { return counted() || subscription.all_finished(); }
  /// Whether none will come before the next commit.
  [[nodiscard]] bool input_stands() const { return input_ended() || (pressed && !has_input()); }
};

/// For the loop's thread. A sink tells the Committer which records count as consumed.
class Sink {
 public:
  virtual ~Sink() = default;

  /// Takes the partition's current record. With `bulk` no record needs to be seen by the loop, and
  /// the sink may take the rest of the batch too. False when writing has failed.
  /// `record` is the form to print, which differs from the partition's if there is a schema.
  [[nodiscard]] virtual bool deliver(ConsumedPartition& partition, const RecordView& record,
                                     bool bulk) = 0;
  /// With --dead-letter: takes the current record, which cannot be decoded. False as deliver().
  [[nodiscard]] virtual bool reject(ConsumedPartition& /*partition*/, const Error& /*why*/) {
    return false;
  }
  /// Takes many batches straight from the segment files. False if it took none.
  [[nodiscard]] virtual bool deliver_segments(ConsumedPartition& /*partition*/) { return false; }
  [[nodiscard]] virtual bool accepts(const ConsumedPartition& /*partition*/) const { return true; }
  /// Whether work is under way that keeps this assignment from being released.
  [[nodiscard]] virtual bool busy(int /*id*/) const { return false; }
  /// Whether the loop may end.
  [[nodiscard]] virtual bool idle() const { return true; }
  /// Whether a command is running or about to be retried, which is not idle time for --timeout.
  [[nodiscard]] virtual bool working() const { return false; }
  /// Resolves a commit whose outcome is unknown, before committed offsets are read.
  [[nodiscard]] virtual Result<void> settle() { return {}; }

  /// Makes progress without blocking.
  [[nodiscard]] virtual Result<void> poll() = 0;
  virtual void prepare_wait(WaitSet& wait) = 0;
  /// Completes what was delivered. `clean`: the loop ended without an error.
  [[nodiscard]] virtual Result<void> finish(bool clean) = 0;
};

/// How long a final commit is retried while the group rebalances.
inline constexpr std::int64_t kFinalCommitMs = 10'000;

[[nodiscard]] std::unique_ptr<Sink> make_stdout_sink(SinkContext& context);
[[nodiscard]] std::unique_ptr<Sink> make_exec_sink(SinkContext& context, Backend& backend);
[[nodiscard]] std::unique_ptr<Sink> make_stream_sink(SinkContext& context, Backend& backend);
[[nodiscard]] std::unique_ptr<Sink> make_copy_sink(SinkContext& context, Backend& backend);

}  // namespace spool
