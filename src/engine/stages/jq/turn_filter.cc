#include "engine/stages/jq/turn_filter.h"

namespace spool {

bool TurnFilter::take(Runner& runner, ConsumedPartition& partition) {
  if (partition_ == nullptr) delivered_ = partition.delivered;
  CHECK(partition_ == nullptr || partition_ == &partition);
  partition_ = &partition;
  if (runner.pool_unfiltered({partition.id, partition.at(), partition.record()})) {
    partition.delivered = partition.record().offset + 1;
    return true;
  }
  // After a failure, the record is taken only so that the loop does not count it.
  return !end(runner);
}

bool TurnFilter::end(Runner& runner) {
  if (partition_ != nullptr) runner.drain();
  if (runner.has_failed()) return false;
  if (partition_ != nullptr) std::exchange(partition_, nullptr)->delivered = delivered_;
  return true;
}

Result<RecordDecoder::Selection> TurnFilter::select(const InputRecord& record,
                                                    std::optional<bool> matches) {
  RecordDecoder::Selection out{&record.stored};
  if (matches == true) {
    context_.counters().count_read();
  } else {
    const BatchHeader unused;  // Only a schema needs it.
    TRY_ASSIGN(out, context_.decoder.select({*partition_->fetcher, unused, record.stored},
                                            partition_->counted, matches != false));
  }
  if (out.record != nullptr) ++context_.records;
  if (out.record != nullptr || out.dead_letter != nullptr) delivered_ = record.stored.offset + 1;
  return out;
}

}  // namespace spool
