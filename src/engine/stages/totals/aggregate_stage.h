#pragma once
/// Keeps the Aggregator of `consume --to` in step with its state topic. Each transaction has the
/// changed states, the results and the offsets of all partitions. After a rebalance or an abandoned
/// transaction, the partitions have new ids, and the states are loaded again. JqRunner drives it.
///
/// A run without input reads only the saved job, unless that has changed or has totals pending.

#include "engine/stages/results/result_transaction.h"

namespace spool {

class AggregateStage {
 public:
  virtual ~AggregateStage() = default;
  /// Returns whether the states are loaded for this assignment, and another record is wanted.
  [[nodiscard]] virtual bool accepts(int id) const = 0;
  /// These four are as in Aggregator.
  [[nodiscard]] virtual std::size_t add_run(int id, const TopicPartition& at,
                                            const RecordRun& run) = 0;
  [[nodiscard]] virtual Result<void> evaluate(const JsonInput& input, JsonResults& out) = 0;
  [[nodiscard]] virtual TimestampMs time() const = 0;
  virtual void keep(const InputRecord& record) = 0;
  /// Loads, adds totals and commits, as each is due. It replaces commit_if_due().
  [[nodiscard]] virtual Result<void> poll(bool caught_up) = 0;
  /// It replaces ResultTransaction::prepare_wait().
  virtual void prepare_wait(WaitSet& wait, bool caught_up) = 0;
  [[nodiscard]] virtual bool idle() const = 0;
  /// Call it before ResultTransaction::finish(). `clean` says that nothing has failed.
  [[nodiscard]] virtual Result<void> finish(bool clean) = 0;
};

[[nodiscard]] std::unique_ptr<AggregateStage> make_aggregate_stage(RunnerContext& context,
                                                                   ResultTransaction& results);

}  // namespace spool
