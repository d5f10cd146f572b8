#pragma once
/// Adds the totals of a stage to its transaction, as records of the target.

#include "engine/stages/results/result_fields.h"
#include "engine/stages/results/result_transaction.h"
#include "engine/stages/totals/aggregator.h"

namespace spool {

/// It borrows its arguments. One thread uses it.
class TotalWriter {
 public:
  TotalWriter(RunnerContext& context, ResultTransaction& results)
      : context_(context), group_(context.rules.options), results_(results) {}

  /// Adds a total or its tombstone. `id` and `at` name any input partition that the stage owns.
  [[nodiscard]] Result<void> add(Aggregator::Total& total, int id, const TopicPartition& at);

 private:
  using Prepared = ResultBuilder::Prepared;

  [[nodiscard]] Result<Prepared> prepare(const Aggregator::Total& total, int id,
                                         const TopicPartition& at);
  [[nodiscard]] Result<void> add_tombstone(std::string_view key, int id);
  [[nodiscard]] Result<void> send(const Prepared& result);

  RunnerContext& context_;
  const ProgramOptions& group_;
  ResultTransaction& results_;
  const std::optional<JsonQuery>& jq_ = group_.aggregate->totals_jq;
  const bool makes_records_ = jq_ && jq_->makes_records();
  /// A total may be stored under another key than its own, and have to be deleted there.
  const bool remembers_keys_ = makes_records_ || (jq_ && group_.shape.key_from);
  ResultFields fields_;  ///< With -J, these are the fields of the current total's record.
};

}  // namespace spool
