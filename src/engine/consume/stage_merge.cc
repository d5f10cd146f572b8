#include "engine/consume/stage_merge.h"

#include <algorithm>

namespace spool {
namespace {

bool is_rewound(const ConsumedPartition& p) {
  return p.owned() && p.progress() == ConsumedPartition::Progress::kRewound;
}

}  // namespace

Result<void> StageMerge::suspend() {
  newest_id_ = -1;
  return merge_ ? end() : Result<void>();
}

Result<void> StageMerge::note_rewinds() {
  return std::ranges::any_of(subscription_.partitions(), is_rewound) ? suspend() : Result<void>();
}

Result<void> StageMerge::update(Sink& sink) {
  if (sink.wants_one_partition()) return suspend();
  const auto is_read = [](const ConsumedPartition& p) {
    return p.state == ConsumedPartition::State::kReading;
  };
  const int known_id = newest_id_;
  std::size_t read = 0;
  for (const ConsumedPartition& p : subscription_.partitions()) {
    if (!is_read(p)) continue;
    newest_id_ = std::max(newest_id_, p.id);
    ++read;
  }
  const bool is_current = std::ranges::all_of(subscription_.partitions(), [&](const auto& p) {
    return !merge_ || is_read(p) == merged_ids_.contains(p.id);
  });
  if (newest_id_ == known_id && (!merge_ || (is_current && read == merged_ids_.size()))) return {};
  if (merge_) TRY(end());
  std::vector<PartitionReader*> readers;
  bool mixes = false;
  for (ConsumedPartition& p : subscription_.partitions()) {
    if (!is_read(p)) continue;
    readers.push_back(&p);
    mixes = mixes || sink.mixes(p);
  }
  if (!mixes || !BacklogMerge::is_needed(readers)) return {};
  merge_.emplace(consumer_, readers, time_of_);
  for (const PartitionReader* reader : readers)
    merged_ids_.insert(static_cast<const ConsumedPartition*>(reader)->id);
  return {};
}

/// A merged partition may be unassigned by now, assigned again under another id, or deleted.
Result<void> StageMerge::end() {
  for (ConsumedPartition& p : subscription_.partitions()) {
    if (p.owned() && merged_ids_.contains(p.id) && !is_rewound(p)) {
      merge_->release(p);
      subscription_.consume_skipped(p);
    }
    if (subscription_.follows()) p.end = kNoLimit;
    if (p.owned() && !is_rewound(p) && (consumer_.options.follow || !p.finished))
      TRY(subscription_.open(p, p.position()));
  }
  merge_.reset();
  merged_ids_.clear();
  return {};
}

Result<ConsumedPartition*> StageMerge::next() {
  const auto reader = merge_->next();
  if (!reader && reader.error().code != Errc::kDeleted) return fail(reader.error());
  if (!reader) TRY(subscription_.on_deleted(merge_->failed_topic(), reader.error()));
  if (merge_->done()) TRY(end());
  return static_cast<ConsumedPartition*>(reader.value_or(nullptr));
}

}  // namespace spool
