#pragma once
/// The destination of the records that `spool consume` reads. The ConsumeLoop with its RecordFeed
/// ("the loop") selects and decodes each record, and delivers it to one of two sinks. The sink of
/// make_stdout_sink() prints the record. The sink of make_runner_sink() gives it to the user's
/// program, as with --exec, or stores it in the topic of --to.
///
/// An `id` names an assignment, which is one period in which this process owns a partition.

#include <memory>

#include "backend/producer.h"
#include "backend/signals.h"
#include "engine/output_formats/printer.h"
#include "engine/sources/topics/record_decoder.h"
#include "engine/sources/topics/record_run.h"
#include "engine/sources/topics/subscription.h"
#include "runtime/engine_context.h"
#include "runtime/output.h"

namespace spool {

/// The state that the loop shares with its sink. The loop owns everything that this refers to.
struct SinkContext {
  const ConsumeOptions& options;
  const EngineContext& engine;
  const RecordFilter& filter;
  RecordDecoder& decoder;  ///< It applies `filter`.
  const Printer& printer;
  Output& output;            ///< This is standard output.
  const Delivery& delivery;  ///< This says how much of `output` its reader has received.
  Committer& committer;
  Subscription& subscription;
  std::int64_t records = 0;  ///< The sink counts delivered records here, for --count.
  /// The time of the last record or acknowledgement, from which --timeout counts.
  std::int64_t activity_ms = 0;
  /// The table of --to-table has a primary key, so records of several partitions may share a row.
  bool has_keyed_target = false;

  /// Returns the record counters. The loop counts each record that it delivers as read. The sink
  /// must then count what becomes of the record, or give the record back to be read again.
  [[nodiscard]] RecordCounters& counters() const { return *engine.counters; }
  [[nodiscard]] const Reporter& reporter() const { return engine.reporter; }
  /// Returns whether every record is selected, and printed as its value and a one-byte delimiter.
  [[nodiscard]] bool plain() const { return printer.plain() && !filter.filters(); }
  /// Returns whether the limit of --count is reached.
  [[nodiscard]] bool count_reached() const { return options.count && records >= *options.count; }
};

/// The loop alternates between delivering records and calling poll(), and calls finish() at the
/// end. The sink tells the Committer which records may be committed. Only the loop's thread calls
/// the sink, except for deliver_text(), and for take_run() with accepts().
///
/// Four functions make the loop wait:
/// - While accepts() is false, a partition is not read.
/// - While busy() is true, a partition is not given up in a rebalance.
/// - While idle() is false, the run does not end.
/// - While working() is true, --timeout does not expire.
class Sink {
 public:
  virtual ~Sink() = default;

  /// Receives the partition's current record, already decoded if there is a schema. Returns false
  /// on a failure, which stops the loop. `bulk` permits a shortcut: if SinkContext::plain() is true
  /// too, the sink may read and print the rest of the batch itself.
  [[nodiscard]] virtual bool deliver(ConsumedPartition& partition, const RecordView& record,
                                     bool bulk) = 0;
  /// Offers the partition's current record before it is filtered. If the sink takes it, it applies
  /// the filter itself, on several threads. Otherwise the loop filters and delivers it as usual.
  [[nodiscard]] virtual bool take_unfiltered(ConsumedPartition& /*partition*/) { return false; }
  /// Filters and delivers all records that take_unfiltered() has taken. The loop calls it at the
  /// end of each partition's turn. Returns false on a failure.
  [[nodiscard]] virtual bool end_turn() { return true; }
  /// Sends the partition's current record to the topic of --dead-letter. `bad` says why it could
  /// not be decoded or filtered. Returns false on a failure.
  [[nodiscard]] virtual bool reject(ConsumedPartition& /*partition*/, const BadRecord& /*bad*/) {
    return false;
  }
  /// Returns whether the sink supports deliver_text(). Only then may the loop use a PrintPool,
  /// which formats records on several threads.
  [[nodiscard]] virtual bool accepts_text() const { return false; }
  /// Receives the formatted text of `records` records, which all lie below the offset `next`. The
  /// pool's threads call this one at a time, while the loop waits. Returns false on a failure.
  [[nodiscard]] virtual bool deliver_text(ConsumedPartition& /*partition*/,
                                          std::string_view /*text*/, std::int64_t /*records*/,
                                          Offset /*next*/) {
    return false;
  }
  /// Returns an empty run for take_run(), or null if the sink takes none.
  [[nodiscard]] virtual std::unique_ptr<RecordRun> make_run() const { return nullptr; }
  /// Completes the first selected records of a run, and returns their number. The loop delivers the
  /// next one as usual. The pool's threads call this one at a time, while the loop waits.
  [[nodiscard]] virtual std::size_t take_run(ConsumedPartition& /*partition*/,
                                             const RecordRun& /*run*/) {
    return 0;
  }
  /// Returns whether the sink has room for another record of the partition. If not, the loop pauses
  /// that partition.
  [[nodiscard]] virtual bool accepts(const ConsumedPartition& /*partition*/) const { return true; }
  /// Returns whether the partition's records may share a target partition with the records of other
  /// partitions. RecordFeed then delivers the backlog in timestamp order. With an external program,
  /// that needs feeds_command_by_time().
  [[nodiscard]] virtual bool mixes(const ConsumedPartition& /*partition*/) { return false; }
  /// Returns whether a sink that mixes() accepts only some partitions for now, and would wait for
  /// ever if they were merged. --stream does that to find the record that has made spool crash.
  [[nodiscard]] virtual bool wants_one_partition() const { return false; }
  /// Waits until no other thread evaluates a jq expression, so that the tables of --lookup may
  /// change.
  virtual void drain() {}
  /// Returns whether the assignment `id` has work under way, which a rebalance must wait for.
  [[nodiscard]] virtual bool busy(int /*id*/) const { return false; }
  /// Returns whether no work is pending, so that the loop may end once its input is exhausted.
  [[nodiscard]] virtual bool idle() const { return true; }
  /// Returns whether a command is running or about to be retried, or output is waiting for its
  /// reader. --timeout does not expire meanwhile.
  [[nodiscard]] virtual bool working() const { return false; }
  /// Returns whether all work is done, and only waits for the commit timer. With --follow, the loop
  /// then wakes less often, since reading sooner would not show any result sooner.
  [[nodiscard]] virtual bool only_awaits_commit() const { return false; }
  /// Returns how many records the user's program has finished that are not counted as processed
  /// yet, as when their results await a commit. The progress line includes them.
  [[nodiscard]] virtual std::int64_t finished_ahead() const { return 0; }
  /// Finds out whether an earlier commit took effect, if its outcome is unknown, as after a lost
  /// connection. The loop calls this before it reads the committed offsets.
  [[nodiscard]] virtual Result<void> resolve_commit() { return {}; }

  /// Makes progress without blocking.
  [[nodiscard]] virtual Result<void> poll() = 0;
  /// Adds the descriptors and the deadline at which poll() has more to do.
  virtual void prepare_wait(WaitSet& wait) = 0;
  /// Completes the delivered records, before the final commit. `clean` says that the loop has ended
  /// without an error.
  [[nodiscard]] virtual Result<void> finish(bool clean) = 0;
  /// Returns a hint on how to skip the record whose failure stopped the command, or an empty
  /// string. Call it after finish() and the final commit.
  [[nodiscard]] virtual std::string skip_failure_hint() const { return {}; }
};

/// Returns the sink that prints records. With --ack-fd, it also reads the downstream process's
/// acknowledgements from that descriptor. It borrows `context`.
[[nodiscard]] std::unique_ptr<Sink> make_stdout_sink(SinkContext& context);

}  // namespace spool
