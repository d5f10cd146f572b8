#include "log/compaction/compact_filter.h"

#include "base/sum.h"
#include "log/lookup.h"

namespace spool {

namespace {

/// Memory that is kept from batch to batch.
constexpr std::size_t kKeptBytes = std::size_t{2} << 20;

bool has_horizon(const BatchHeader& h) {
  return (h.attributes & batch_attribute::kDeleteHorizon) != 0;
}

}  // namespace

/// Whether nothing of the batch is needed for what it says of a transaction: data that was aborted,
/// or a marker of which no data is left.
Result<bool> CompactFilter::transaction_is_gone(const BatchView& batch) {
  const BatchHeader& h = batch.header;
  if (!h.control()) {
    if (!h.transactional()) return false;
    TRY_ASSIGN(const auto verdict, transactions_.judge(h));
    if (verdict == TransactionFilter::Verdict::kUndecided) return false;
    const bool aborted = verdict == TransactionFilter::Verdict::kDrop;
    (aborted ? aborted_ : committed_).insert(h.producer_id);
    return aborted;
  }
  if (h.count == 0) return true;
  TRY_ASSIGN(const std::int16_t type, control_type(batch));
  if (type == kControlAbort) return aborted_.erase(h.producer_id) == 0;
  if (type == kControlCommit) return committed_.erase(h.producer_id) == 0;
  return false;
}

bool CompactFilter::holds_state(const BatchHeader& h) const {
  if (h.next_offset() == scope_.upto || stands_for_lost_records(h)) return true;
  if (h.producer_id < 0) return false;
  const auto found = scope_.producers.find(h.producer_id);
  if (found == scope_.producers.end()) return false;
  const ProducerEntry& p = found->second;
  if (p.last_offset >= Offset(0)) return h.last_offset() == p.last_offset;
  return h.control() && h.producer_epoch == p.epoch;
}

/// Whether the tombstones of the batch, or its marker, may go now.
bool CompactFilter::may_purge(const BatchHeader& h) {
  if (!has_horizon(h) || std::min(scope_.now, scope_.horizon_max) < h.base_timestamp) return false;
  if (h.next_offset() <= scope_.purge_below) return true;
  purge_wanted_ = h.next_offset();
  return false;
}

bool CompactFilter::survives(const BatchHeader& h, const RecordView& r) {
  if (h.control() || r.offset >= scope_.mapped_to) return true;
  if (!r.key) return false;
  if (scope_.superseded != nullptr && scope_.superseded->contains(r.offset)) return false;
  if (const auto newest = scope_.keys.find(*r.key); newest && *newest > r.offset) return false;
  return r.value || scope_.keeps_tombstones || !may_purge(h);
}

Result<CompactFilter::Verdict> CompactFilter::judge(const BatchView& batch) {
  const BatchHeader& h = batch.header;
  records_in_ += h.count;
  TRY_ASSIGN(const bool gone, transaction_is_gone(batch));
  const bool drop_records = gone && (!h.control() || may_purge(h));
  if (drop_records || h.count == 0) {
    if (!holds_state(h)) return Verdict::kDrop;
    return empty(h);
  }
  // A broker forgets an aborted transaction only after a run has passed its marker.
  const bool marker_expires = h.control() && gone && h.base_offset < scope_.mapped_to;
  return judge_records(batch, holds_state(h), marker_expires);
}

/// A batch that stays without its records.
CompactFilter::Verdict CompactFilter::empty(const BatchHeader& h) {
  if (h.count == 0 && h.size() == static_cast<std::int64_t>(kBatchHeaderBytes))
    return Verdict::kKeep;
  replacement_ = rewriter_.empty(h);
  return Verdict::kReplace;
}

Result<CompactFilter::Verdict> CompactFilter::judge_records(const BatchView& batch,
                                                            bool may_stay_empty,
                                                            bool marker_without_data) {
  const BatchHeader& h = batch.header;
  scratch_.shrink(kKeptBytes);
  TRY_ASSIGN(const RecordIterator begin,
             open_records(batch, decompressor_, kDecompressedBytesMax, scratch_));
  stays_.clear();
  std::int64_t left = 0;
  bool tombstones = false;
  RecordIterator records = begin;
  while (const RecordView* r = records.next()) {
    const bool stays = survives(h, *r);
    stays_.push_back(stays);
    if (!stays && r->offset >= scope_.log_start) {
      ++visible_removed_;
      if (!r->key) ++keyless_removed_;
    }
    if (!stays) continue;
    ++left;
    if (r->value || scope_.keeps_tombstones) continue;
    tombstones = true;
    if (!has_horizon(h) && r->offset >= scope_.log_start && r->offset < scope_.mapped_to)
      ++new_tombstones_;
  }
  if (!records.ok()) return fail(Errc::kCorrupt, "its records are malformed");
  records_out_ += left;
  if (left == 0) return may_stay_empty ? empty(h) : Verdict::kDrop;
  if (tombstones && !h.control() && !has_horizon(h) && h.next_offset() <= scope_.mapped_from) {
    // No pass maps what is below the log start, so the checkpoint must not wait for it.
    if (!first_unmapped_ && h.next_offset() > scope_.log_start) first_unmapped_ = h.base_offset;
    tombstones = false;
  }
  const bool set_horizon = (tombstones || marker_without_data) && !has_horizon(h);
  if (left == h.count && !set_horizon) return Verdict::kKeep;
  rewriter_.shrink(kKeptBytes);
  const TimestampMs horizon(capped_sum(scope_.now.value(), scope_.delete_retention_ms));
  rewriter_.begin(h, set_horizon ? std::optional(horizon) : std::nullopt);
  RecordIterator again = begin;
  for (std::size_t i = 0; const RecordView* r = again.next(); ++i)
    if (stays_[i]) rewriter_.add(*r);
  TRY_ASSIGN(replacement_, rewriter_.finish());
  return Verdict::kReplace;
}

}  // namespace spool
