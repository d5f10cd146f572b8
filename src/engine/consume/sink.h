#pragma once
/// Where `consume` delivers records: to standard output, to the commands of --exec, or to a topic.

#include <memory>

#include "backend/producer.h"
#include "backend/signals.h"
#include "engine/consume/printer.h"
#include "engine/consume/record_filter.h"
#include "engine/consume/subscription.h"
#include "runtime/engine_context.h"
#include "runtime/output.h"

namespace spool {

/// What the loop shares with its sink.
struct SinkContext {
  const ConsumeOptions& options;
  const EngineContext& common;
  const RecordFilter& filter;
  const Printer& printer;
  Output& output;
  const Delivery& delivery;
  Committer& committer;
  Subscription& subscription;
  std::int64_t records = 0;      ///< delivered so far
  std::int64_t activity_ms = 0;  ///< of the last record or acknowledgement, for --timeout

  /// The loop takes each record that it delivers; the sink settles it or gives it back.
  [[nodiscard]] RecordCounters& account() const { return *common.account; }
  [[nodiscard]] const Reporter& reporter() const { return common.reporter; }
  /// Whether each record is selected, and printed as its value and a one-byte delimiter.
  [[nodiscard]] bool plain() const { return printer.plain() && filter.is_idle(); }
  [[nodiscard]] bool counted() const { return options.count && records >= *options.count; }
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
  /// With --dead-letter: takes the current record, which is a bad one. False as deliver().
  [[nodiscard]] virtual bool reject(ConsumedPartition& /*partition*/, const BadRecord& /*bad*/) {
    return false;
  }
  [[nodiscard]] virtual bool takes_text() const { return false; }
  /// If so: takes formatted records, the last of them below `next`. For any thread, one at a time,
  /// while the loop waits. False as deliver().
  [[nodiscard]] virtual bool deliver_text(ConsumedPartition& /*partition*/,
                                          std::string_view /*text*/, std::int64_t /*records*/,
                                          Offset /*next*/) {
    return false;
  }
  [[nodiscard]] virtual bool accepts(const ConsumedPartition& /*partition*/) const { return true; }
  /// Whether work is under way that keeps this assignment from being released.
  [[nodiscard]] virtual bool busy(int /*id*/) const { return false; }
  /// Whether the loop may end.
  [[nodiscard]] virtual bool idle() const { return true; }
  /// Whether a command is running or about to be retried, which is not idle time for --timeout.
  [[nodiscard]] virtual bool working() const { return false; }
  /// Whether all work is done and waits for a timed commit, so that no result would be seen sooner
  /// if the next record were read at once.
  [[nodiscard]] virtual bool only_awaits_commit() const { return false; }
  /// The records of jobs that have ended, and that do not count as processed yet.
  [[nodiscard]] virtual std::int64_t finished_ahead() const { return 0; }
  /// Resolves a commit whose outcome is unknown, before committed offsets are read.
  [[nodiscard]] virtual Result<void> settle() { return {}; }

  /// Makes progress without blocking.
  [[nodiscard]] virtual Result<void> poll() = 0;
  virtual void prepare_wait(WaitSet& wait) = 0;
  /// Completes what was delivered. `clean`: the loop ended without an error.
  [[nodiscard]] virtual Result<void> finish(bool clean) = 0;
  /// After finish() and the last commit: the hint that skips the record at which it has stopped.
  [[nodiscard]] virtual std::string way_past_failure() const { return {}; }
};

[[nodiscard]] std::unique_ptr<Sink> make_stdout_sink(SinkContext& context);

}  // namespace spool
