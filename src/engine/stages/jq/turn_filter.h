#pragma once
/// Hands the records of one partition's turn to --jq before they are filtered, so that its thread
/// pool evaluates --where too. It then counts each record as the read loop would have.

#include "engine/sources/topics/sink.h"
#include "engine/stages/core/runner.h"

namespace spool {

/// One thread uses it. It borrows `context`.
class TurnFilter final : public PooledFilter {
 public:
  explicit TurnFilter(SinkContext& context) : context_(context) {}

  /// These two are Sink::take_unfiltered() and Sink::end_turn().
  [[nodiscard]] bool take(Runner& runner, ConsumedPartition& partition);
  [[nodiscard]] bool end(Runner& runner);

  std::span<const JsonQuery> where() const override { return context_.filter.where(); }
  Result<RecordDecoder::Selection> select(const InputRecord& record,
                                          std::optional<bool> matches) override;

 private:
  SinkContext& context_;
  /// It is null unless the pool has records. All of them count as delivered meanwhile, so that no
  /// commit passes them.
  ConsumedPartition* partition_ = nullptr;
  Offset delivered_;  ///< ConsumedPartition::delivered goes back to this once the pool is empty.
};

}  // namespace spool
