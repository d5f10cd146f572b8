#include "backend/directory/unsaved_tail.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "base/check.h"
#include "log/cursor.h"
#include "log/lookup.h"

namespace spool {
namespace {

constexpr std::size_t kFoundBatchBytesMax = std::size_t{1} << 30;

std::int32_t sequence_of(Offset offset) {
  return static_cast<std::int32_t>(offset.value() & INT32_MAX);
}

std::string thinned_warning(const PartitionPlace& place, Offset from) {
  return fmt::format(
      "warning: records of {} from offset {} on were deleted or compacted since the interrupted "
      "run; any that it stored there cannot be compared, and may be stored again",
      place.name(), from.value());
}

}  // namespace

Offset offset_of(std::int32_t sequence, Offset near) {
  const std::int64_t ahead = (sequence - sequence_of(near)) & INT32_MAX;
  return near + (ahead < kSequenceReach ? ahead : ahead - 2 * kSequenceReach);
}

UnsavedTail::UnsavedTail(Store& store, ResumeFile& file, bool marked)
    : store_(store),
      file_(file),
      marked_(marked),
      interrupted_(file.state.done.unfinished()),
      unused_id_(file.state.next_producer_id),
      count_(file.state.done.count) {
  std::int32_t number = 0;
  for (const ResumePoint::Source& source : file.state.done.sources)
    by_producer_.emplace(source.producer_id, number++);
}

Result<std::vector<PartitionId>> UnsavedTail::add_target(const TopicInfo& topic) {
  std::vector<PartitionId> grown;
  const std::int64_t count_before = count_;
  bool widened = false;
  for (const PartitionId partition : topic.partitions) {
    const TopicPartition at{topic.name, partition};
    const PartitionPlace place = store_.place(topic, partition);
    TRY_ASSIGN(const PartitionView view, view_partition(store_.env(), place));
    const auto [saved, is_new] = file_.next.ends.try_emplace(at, ResumePoint::End{view.log_end});
    ResumePoint::End& end = saved->second;
    widened = widened || is_new;
    if (!is_new) TRY(check_end(place, view.log_start, view.log_end, end));
    partitions_[at].end = end;
    if (view.log_end > (is_new ? view.log_start : end.offset)) grown.push_back(partition);
    if (view.log_end <= end.offset) continue;
    TRY(scan(place, end.offset, view.log_start));
    Offset& now = partitions_[at].end.offset;
    now = std::max(now, view.log_end);
  }
  // The later run may have chosen from other partitions than this one would.
  if (widened && !interrupted_ && count_ > count_before)
    TRY(file_.accept_outdated(fmt::format("topic '{}' has records of a later run", topic.name)));
  return grown;
}

/// Whether the partition still has what the checkpoint saw. If the user accepts a loss, `end`
/// becomes what it has now.
Result<void> UnsavedTail::check_end(const PartitionPlace& place, Offset log_start, Offset log_end,
                                    ResumePoint::End& end) {
  std::string how;
  const Offset reached = std::max(end.offset, end.last ? end.last->offset + 1 : Offset(0));
  if (log_end < reached) how = fmt::format("now ends at {}", log_end.value());
  // The log end offset never falls below the recovery point, so it does not show every lost end.
  for (const Offset offset : std::set{end.offset - 1, end.last ? end.last->offset : Offset(-1)}) {
    if (!how.empty() || offset < log_start) continue;
    Cursor cursor(store_.env(), place, offset);
    const auto step = cursor.next();
    if (!step && step.error().code != Errc::kCorrupt) return fail(step.error());
    if (!step || (*step == Cursor::Step::kEnd && place.dense_now())) {
      how = fmt::format("offset {} is gone", offset.value());
    } else if (*step == Cursor::Step::kBatch && end.last && offset == end.last->offset) {
      const BatchHeader& h = cursor.batch().header;
      if (h.base_offset <= offset && static_cast<std::uint64_t>(h.producer_id) != end.last->value)
        how = fmt::format("offset {} no longer has the record that was stored", offset.value());
    }
  }
  if (how.empty()) return {};
  TRY(file_.accept_loss({place.topic, place.partition}, reached, how));
  end = {std::min(end.offset, log_end)};
  return {};
}

Result<void> UnsavedTail::scan(const PartitionPlace& place, Offset from, Offset log_start) {
  const TopicPartition at{place.topic, place.partition};
  Partition& partition = partitions_[at];
  Offset due = from;
  Cursor cursor(store_.env(), place, std::max(from, log_start));
  for (;;) {
    TRY(store_.env().go_on());
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd) break;
    const BatchHeader& h = cursor.batch().header;
    partition.thinned = partition.thinned || h.base_offset > due || h.count <= h.last_offset_delta;
    due = h.next_offset();
    if (h.base_offset < from || !marked_) continue;
    if (h.producer_id >= unused_id_ && h.producer_id <= (unused_id_ | kSourceIdBits))
      TRY(file_.accept_outdated(
          fmt::format("offset {} of {} is from a source that it does not know",
                      h.base_offset.value(), place.name())));
    const auto known = by_producer_.find(h.producer_id);
    if (known == by_producer_.end() || file_.source(known->second).producer_id != h.producer_id)
      continue;
    const auto sequence = static_cast<std::int32_t>(
        (std::int64_t{h.base_sequence} + h.last_offset_delta) & INT32_MAX);
    const Offset last = offset_of(sequence, file_.source(known->second).next);
    Ahead& ahead = ahead_[known->second];
    Found& found = ahead.partitions[at];
    found.batches.push_back({std::max(h.base_offset, log_start), last});
    found.last = std::max(found.last, last);
    ahead.last = std::max(ahead.last, last);
    note_stored({known->second, last + 1, at, h.base_offset, h.last_offset_delta + 1});
  }
  partition.thinned = partition.thinned || due < log_start;
  if (partition.thinned && (interrupted_ || partition.records > 0) && marked_)
    file_.notice(thinned_warning(place, from));
  return {};
}

std::optional<Offset> UnsavedTail::last_stored(std::int32_t source, const std::string& topic,
                                               std::optional<PartitionId> partition) const {
  const auto ahead = ahead_.find(source);
  if (ahead == ahead_.end()) return std::nullopt;
  if (!partition) return ahead->second.last;
  const auto found = ahead->second.partitions.find({topic, *partition});
  if (found == ahead->second.partitions.end()) return std::nullopt;
  return found->second.last;
}

/// Reads the checksums of the first batch, unless it has lost records since the scan.
Result<void> UnsavedTail::load(const PartitionPlace& place, Found& found) {
  found.loaded = true;
  found.checksums.clear();
  const Offset base = found.batches.front().base;
  Cursor cursor(store_.env(), place, base);
  TRY_ASSIGN(const Cursor::Step step, cursor.next());
  if (step == Cursor::Step::kEnd || cursor.batch().header.base_offset > base ||
      cursor.batch().header.count <= cursor.batch().header.last_offset_delta) {
    partitions_.at({place.topic, place.partition}).thinned = true;
    file_.notice(thinned_warning(place, base));
    return {};
  }
  Buffer scratch;
  TRY_ASSIGN(RecordIterator records,
             open_records(cursor.batch(), decompressor_, kFoundBatchBytesMax, scratch));
  while (const RecordView* const r = records.next())
    found.checksums.push_back(record_checksum(r->key, r->value));
  return {};
}

Result<bool> UnsavedTail::has(const TopicInfo& topic, PartitionId partition,
                              const ProducerRecord& record) {
  const TopicPartition at{topic.name, partition};
  const RecordOrigin& origin = record.origin;
  Ahead& ahead = ahead_.at(origin.source);
  const auto in_partition = ahead.partitions.find(at);
  if (in_partition == ahead.partitions.end()) return false;
  Found& found = in_partition->second;
  for (; !found.batches.empty() && found.batches.front().source_last < origin.offset;
       found.loaded = false)
    found.batches.pop_front();
  if (found.batches.empty()) return false;
  const bool& thinned = partitions_.at(at).thinned;
  if (!ahead.trusted && !thinned && !found.loaded) TRY(load(store_.place(topic, partition), found));
  if (ahead.trusted || thinned) return true;
  // Stored records may be passed over: they precede the checkpoint, or have left the source since.
  const auto equal = std::ranges::find(found.checksums, record_checksum(record.key, record.value));
  if (equal != found.checksums.end()) {
    found.checksums.erase(found.checksums.begin(), equal + 1);
    return true;
  }
  const TopicPartition& source = file_.source(origin.source).at;
  const std::string which = file_.options.kind == ResumeKind::kProduce
                                ? fmt::format("record {} of the file", origin.offset.value() + 1)
                                : fmt::format("offset {} of {}-{}", origin.offset.value(),
                                              source.topic, source.partition.value());
  TRY_ASSIGN(const ResumeFile::Answer answer,
             file_.decide(
                 fmt::format("{} differs from what an earlier run stored for it in {}-{}, "
                             "so the source or the options have changed; that run had "
                             "stored up to {} records from there on",
                             which, topic.name, partition.value(), ahead.last - origin.offset + 1),
                 "store them as they are now", "leave them out"));
  ahead.trusted = answer == ResumeFile::Answer::kSkip;
  if (ahead.trusted) return true;
  ahead_.erase(origin.source);
  return false;
}

void UnsavedTail::mark(BatchBuilder& batch, const RecordOrigin& last) {
  batch.set_producer(file_.source(last.source).producer_id, 0,
                     sequence_of(last.offset - (batch.count() - 1)));
}

void UnsavedTail::note_stored(const StoredRun& run) {
  Partition& partition = partitions_.at(run.at);
  const Offset end = run.base + run.records;
  partition.end = {
      end, Witness{end - 1, static_cast<std::uint64_t>(file_.source(run.source).producer_id)}};
  partition.records += run.records;
  count_ += run.records;
  if (file_.on_stored) file_.on_stored(run);
}

void UnsavedTail::note_transaction(const TopicPartition& at, Witness last, std::int64_t records) {
  Partition& partition = partitions_.at(at);
  partition.end = {last.offset + 1, last};
  partition.records += records;
  count_ += records;
}

bool UnsavedTail::has_unpassed() const {
  return std::ranges::any_of(
      ahead_, [&](const auto& a) { return a.second.last >= file_.source(a.first).next; });
}

const ResumeState& UnsavedTail::snapshot() {
  if (file_.before_checkpoint) file_.before_checkpoint();
  ResumePoint& next = file_.next;
  std::set<TopicPartition> unpassed;  // what was found there must be found again
  std::erase_if(ahead_, [&](const auto& a) { return a.second.last < file_.source(a.first).next; });
  for (const auto& [source, ahead] : ahead_)
    for (const auto& [at, found] : ahead.partitions)
      if (found.last >= file_.source(source).next) unpassed.insert(at);
  next.count = count_;
  for (auto& [at, partition] : partitions_) {
    // Even where the end stays, the checkpoint covers records that were found beyond it.
    if (partition.records > 0) next.ends[at].last = partition.end.last;
    if (!unpassed.contains(at)) {
      next.ends[at] = partition.end;
      partition.records = 0;
    }
    next.count -= partition.records;
  }
  CHECK(next.count >= 0);
  if (file_.ended && ahead_.empty())
    for (auto& [name, target] : next.targets)
      target.partitions = 0;
  file_.state.done = next;
  return file_.state;
}

}  // namespace spool
