#include "backend/resume/uncheckpointed_tail.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "record/marker.h"

namespace spool {
namespace {

constexpr std::size_t kFoundBatchBytesMax = std::size_t{1} << 30;
/// A producer that gets this far soon has a new id, and the coordinator forgets the old one.
constexpr std::int16_t kExhaustedEpoch = 32'000;

std::int32_t sequence_of(Offset offset) {
  return static_cast<std::int32_t>(offset.value() & INT32_MAX);
}

std::int32_t last_sequence_in(const BatchHeader& h) {
  return static_cast<std::int32_t>((std::int64_t{h.base_sequence} + h.last_offset_delta) &
                                   INT32_MAX);
}

std::string thinned_warning(const TopicPartition& at, Offset from) {
  return fmt::format(
      "records of {}-{} from offset {} on were deleted or compacted since the interrupted run, and "
      "may be stored again",
      at.topic, at.partition.value(), from.value());
}

}  // namespace

Offset offset_of(std::int32_t sequence, Offset near) {
  const std::int64_t ahead = (sequence - sequence_of(near)) & INT32_MAX;
  return near + (ahead < kSequenceReach ? ahead : ahead - 2 * kSequenceReach);
}

UncheckpointedTail::UncheckpointedTail(StoredBatches& log, ResumeFile& file, bool labelled)
    : log_(log),
      file_(file),
      labelled_(labelled),
      interrupted_(file.state().done.target.unfinished()),
      unused_id_(file.state().next_producer_id),
      count_(file.state().done.target.count) {
  std::int32_t number = 0;
  for (const InputProgress::Source& source : file.state().done.input.sources)
    by_producer_.emplace(source.producer_id, number++);
  if (file.is_for_cluster()) by_producer_.erase(0);  // Sources that began there have no labels.
}

Result<std::vector<PartitionId>> UncheckpointedTail::add_target(const TopicInfo& topic) {
  std::vector<PartitionId> grown;
  const std::int64_t count_before = count_;
  bool widened = false;
  Bounds bounds;
  for (const PartitionId partition : topic.partitions) {
    TRY_ASSIGN(const auto log, log_.bounds(topic, partition));
    bounds.emplace(partition, log);
  }
  TRY(check_ends(topic, bounds));
  for (const auto& [partition, log] : bounds) {
    const TopicPartition at{topic.name, partition};
    const auto [saved, is_new] = file_.target().ends.try_emplace(at, TargetProgress::End{log.end});
    const TargetProgress::End& end = saved->second;
    widened = widened || is_new;
    partitions_[at].end = end;
    if (log.end > (is_new ? log.start : end.offset)) grown.push_back(partition);
    if (log.end <= end.offset) continue;
    TRY(scan(topic, partition, end.offset, log.start));
    Offset& now = partitions_[at].end.offset;
    now = std::max(now, log.end);
  }
  // The later run may have chosen from other partitions than this one would.
  if (widened && !interrupted_ && count_ > count_before)
    TRY(file_.accept_outdated(fmt::format("topic '{}' has records of a later run", topic.name)));
  return grown;
}

Result<void> UncheckpointedTail::add_moved_target(const TopicInfo& topic) {
  for (const auto& [at, from] : file_.target().unsaved) {
    if (at.topic != topic.name) continue;
    TRY_ASSIGN(const auto log, log_.bounds(topic, at.partition));
    if (log.end > from) TRY(scan(topic, at.partition, from, log.start));
  }
  return {};
}

Result<void> UncheckpointedTail::check_for_transactions() const {
  if (!has_found_beyond(file_.input())) return {};
  return fail(Errc::kConflict,
              fmt::format("the job with '{}' was interrupted, and had no --transaction",
                          file_.options.path),
              {"finish it without that option"});
}

/// Checks that the topic still has what the checkpoint saw. If the user goes on without the lost
/// records, the checkpoint's ends are lowered to the topic's.
Result<void> UncheckpointedTail::check_ends(const TopicInfo& topic, const Bounds& bounds) {
  TargetLoss loss{topic.name};
  TRY_ASSIGN(Restores restores, log_.restores(topic.name));
  const UnseenRestores unseen(file_, std::move(restores));
  auto& ends = file_.target().ends;
  for (auto next = ends.lower_bound({topic.name, PartitionId(0)});
       next != ends.end() && next->first.topic == topic.name;) {
    const auto entry = next++;
    auto& [at, end] = *entry;
    const auto log = bounds.find(at.partition);
    const bool exists = log != bounds.end();
    std::string how = "that partition no longer exists";
    if (exists) {
      TRY_ASSIGN(how, evidence_of_loss(log_, topic, at.partition, log->second, end, unseen));
    }
    if (how.empty()) continue;
    const Offset reached = std::max(end.offset, end.last ? end.last->offset + 1 : Offset(0));
    TRY_ASSIGN(const ResumeFile::Answer answer, file_.accept_loss(at, reached, how));
    const Offset now = exists ? log->second.end : Offset(0);
    if (answer == ResumeFile::Answer::kResend) loss.ends[at.partition] = now;
    end = {std::min(end.offset, now)};
    if (exists) continue;
    loss.extent = TargetLoss::Extent::kPartitions;
    file_.target().targets.at(topic.name).partitions = 0;
    ends.erase(entry);
  }
  if (loss.ends.empty()) {
    unseen.remember_seen(file_);
    return {};
  }
  if (labelled_) TRY(find_remains(topic, bounds, loss));
  return rewind_job(file_, loss);
}

/// Fills in TargetLoss::remains, by reading each partition up to its end or its first damage.
Result<void> UncheckpointedTail::find_remains(const TopicInfo& topic, const Bounds& bounds,
                                              TargetLoss& loss) {
  for (const PartitionId partition : topic.partitions) {
    const auto visit = [&](const BatchView& batch) -> Result<bool> {
      const BatchHeader& h = batch.header;
      if (!by_producer_.contains(h.producer_id)) return true;
      // A run may have appended it after the loss, so it proves nothing about earlier records.
      if (loss.ends.contains(partition) &&
          Offset(last_sequence_in(h)) >= file_.source(by_producer_.at(h.producer_id)).next)
        return true;
      TargetLoss::Remains& remains = loss.remains[h.producer_id];
      const Offset before = std::exchange(remains.next[partition], Offset(last_sequence_in(h)) + 1);
      remains.records +=
          std::min<std::int64_t>(h.last_offset_delta + 1, remains.next[partition] - before);
      return true;
    };
    const auto read = log_.read(topic, partition, bounds.at(partition).start, visit);
    if (!read && read.error().code != Errc::kCorrupt) return read;
  }
  return {};
}

/// Reads a partition from the offset `from` on, and adds the job's labelled batches to `found_`.
Result<void> UncheckpointedTail::scan(const TopicInfo& topic, PartitionId number, Offset from,
                                      Offset log_start) {
  const TopicPartition at{topic.name, number};
  Partition& partition = partitions_[at];
  Offset due = from;
  std::set<std::int64_t> in_transaction;
  const auto visit = [&](const BatchView& batch) -> Result<bool> {
    const BatchHeader& h = batch.header;
    partition.thinned = partition.thinned || h.base_offset > due || h.count <= h.last_offset_delta;
    due = h.next_offset();
    if (h.base_offset < from || !labelled_) return true;
    if (h.transactional() && !h.control()) in_transaction.insert(h.producer_id);
    if (h.control() && in_transaction.erase(h.producer_id) > 0 && h.count > 0) {
      if (control_type(batch) == kControlCommit) committers_.insert(h.producer_id);
      if (h.producer_epoch >= kExhaustedEpoch) committers_.erase(h.producer_id);
    }
    if (!file_.is_for_cluster() && h.producer_id >= unused_id_ &&
        h.producer_id <= (unused_id_ | kSourceIdBits))
      TRY(file_.accept_outdated(
          fmt::format("offset {} of {}-{} is from a source that it does not know",
                      h.base_offset.value(), at.topic, number.value())));
    const auto known = by_producer_.find(h.producer_id);
    if (known == by_producer_.end() || file_.source(known->second).producer_id != h.producer_id)
      return true;
    const InputProgress::Source& source = file_.source(known->second);
    const Offset last = offset_of(last_sequence_in(h), source.next);
    if (source.is_results && last >= source.next) TRY(file_.require_program());
    FoundOfSource& of_source = found_[known->second];
    FoundInPartition& found = of_source.partitions[at];
    if (found.batches.empty() && !file_.is_for_cluster()) {
      const auto& covered = file_.target().ends.at(at).last;
      found.aligned = !covered || covered->offset < h.base_offset;
    }
    found.batches.push_back({std::max(h.base_offset, log_start), last});
    found.last = std::max(found.last, last);
    of_source.last = std::max(of_source.last, last);
    on_batch_stored({known->second, last + 1, at, h.base_offset, h.last_offset_delta + 1});
    return true;
  };
  TRY(log_.read(topic, number, std::max(from, log_start), visit));
  partition.thinned = partition.thinned || due < log_start;
  if (partition.thinned && labelled_ && (interrupted_ || partition.records > 0))
    file_.reporter().warning(thinned_warning(at, from));
  return {};
}

std::optional<Offset> UncheckpointedTail::last_stored(std::int32_t source, const std::string& topic,
                                                      std::optional<PartitionId> partition) const {
  const auto of_source = found_.find(source);
  if (of_source == found_.end()) return std::nullopt;
  if (!partition) return of_source->second.last;
  const auto found = of_source->second.partitions.find({topic, *partition});
  if (found == of_source->second.partitions.end()) return std::nullopt;
  return found->second.last;
}

/// Reads the checksums of the first batch, unless it has lost records since the scan.
Result<void> UncheckpointedTail::read_checksums(const TopicInfo& topic, PartitionId partition,
                                                FoundInPartition& found) {
  found.has_checksums = true;
  found.checksums.clear();
  const Offset base = found.batches.front().base;
  const auto visit = [&](const BatchView& batch) -> Result<bool> {
    const BatchHeader& h = batch.header;
    if (h.base_offset > base || h.count <= h.last_offset_delta) return false;
    Buffer scratch;
    TRY_ASSIGN(RecordIterator records,
               open_records(batch, decompressor_, kFoundBatchBytesMax, scratch));
    while (const RecordView* const r = records.next())
      found.checksums.push_back(record_checksum(r->key, r->value));
    return false;
  };
  TRY(log_.read(topic, partition, base, visit));
  if (!found.checksums.empty()) return {};
  partitions_.at({topic.name, partition}).thinned = true;
  file_.reporter().warning(thinned_warning({topic.name, partition}, base));
  return {};
}

/// Advances to the batch that would hold the record, or returns null if there is none. The batch's
/// checksums are read only if they are to be compared.
Result<UncheckpointedTail::FoundInPartition*> UncheckpointedTail::seek(const TopicInfo& topic,
                                                                       PartitionId partition,
                                                                       const RecordOrigin& origin) {
  const TopicPartition at{topic.name, partition};
  FoundOfSource& of_source = found_.at(origin.source);
  const auto in_partition = of_source.partitions.find(at);
  if (in_partition == of_source.partitions.end()) return nullptr;
  FoundInPartition& found = in_partition->second;
  for (; !found.batches.empty() && found.batches.front().source_last < origin.offset;
       found.has_checksums = false)
    found.batches.pop_front();
  if (found.batches.empty()) return nullptr;
  const bool& thinned = partitions_.at(at).thinned;
  if (!of_source.trusted && !thinned && !found.has_checksums)
    TRY(read_checksums(topic, partition, found));
  if (of_source.trusted || thinned) found.has_checksums = false;
  return &found;
}

Result<EarlierFate> UncheckpointedTail::fate_of(const TopicInfo& topic, PartitionId partition,
                                                const ProducerRecord& record) {
  if (!may_be_stored(record.origin)) return EarlierFate::kUnknown;
  TRY_ASSIGN(FoundInPartition* const found, seek(topic, partition, record.origin));
  if (found == nullptr || !found->has_checksums) return EarlierFate::kUnknown;
  if (std::ranges::find(found->checksums, record_checksum(record.key, record.value)) !=
      found->checksums.end())
    return EarlierFate::kStored;
  // Only the last record of a batch has a known number.
  return found->checksums.size() == 1 && !batch_ending_at(topic, record.origin)
             ? EarlierFate::kLeftOut
             : EarlierFate::kReplaced;
}

/// Returns the partition that has a batch whose last record has this origin.
std::optional<PartitionId> UncheckpointedTail::batch_ending_at(const TopicInfo& topic,
                                                               const RecordOrigin& origin) const {
  for (const auto& [at, found] : found_.at(origin.source).partitions) {
    if (at.topic != topic.name || partitions_.at(at).thinned) continue;
    const auto batch = std::ranges::find_if(
        found.batches, [&](const FoundBatch& b) { return b.source_last >= origin.offset; });
    if (batch != found.batches.end() && batch->source_last == origin.offset) return at.partition;
  }
  return std::nullopt;
}

Result<void> UncheckpointedTail::on_left_out(const TopicInfo& topic, PartitionId partition,
                                             const RecordOrigin& origin) {
  if (!may_be_stored(origin) || found_.at(origin.source).trusted) return {};
  if (const auto stored_in = batch_ending_at(topic, origin)) {
    TRY(accept_change(topic, *stored_in, origin, origin.offset));
    return {};
  }
  // With another key it may have gone to any partition. In its own, no batch spans a gap.
  for (auto& [at, found] : found_.at(origin.source).partitions)
    if (at.topic == topic.name && !found.first_left_out &&
        (found.aligned || at.partition == partition))
      found.first_left_out = origin.offset;
  return {};
}

Result<bool> UncheckpointedTail::is_stored(const TopicInfo& topic, PartitionId partition,
                                           const ProducerRecord& record) {
  const RecordOrigin& origin = record.origin;
  TRY_ASSIGN(FoundInPartition* const covering, seek(topic, partition, origin));
  if (covering == nullptr) return false;
  FoundInPartition& found = *covering;
  if (!found.has_checksums) return true;
  // Stored records may be skipped: they precede the checkpoint, or have left the source since.
  const auto equal = std::ranges::find(found.checksums, record_checksum(record.key, record.value));
  if (equal == found.checksums.end()) return accept_change(topic, partition, origin, origin.offset);
  // But if one is unmatched where this run has left out a record, that record was edited.
  const bool ends_batch = origin.offset == found.batches.front().source_last;
  if (found.first_left_out &&
      (ends_batch ? found.checksums.size() > 1 : equal != found.checksums.begin()))
    return accept_change(topic, partition, origin, *found.first_left_out);
  found.checksums.erase(found.checksums.begin(), equal + 1);
  if (ends_batch) {
    found.aligned = true;
    found.first_left_out.reset();
  }
  return true;
}

/// Handles a record between `changed` and `origin` that differs from the stored one. Returns
/// whether to drop it and the rest of its source's tail, or fails if the user's options do not say.
Result<bool> UncheckpointedTail::accept_change(const TopicInfo& topic, PartitionId partition,
                                               const RecordOrigin& origin, Offset changed) {
  FoundOfSource& of_source = found_.at(origin.source);
  const TopicPartition& source = file_.source(origin.source).at;
  const std::string which = file_.options.kind == ResumeKind::kProduce
                                ? fmt::format("record {} of the file{}", changed.value() + 1,
                                              origin.offset - changed > 1 ? " or a later one" : "")
                                : fmt::format("offset {} of {}-{}", origin.offset.value(),
                                              source.topic, source.partition.value());
  TRY_ASSIGN(
      const ResumeFile::Answer answer,
      file_.decide(fmt::format("{} differs from what an earlier run stored for it in {}-{}, "
                               "so the source or the options have changed; that run had "
                               "stored up to {} records from there on",
                               which, topic.name, partition.value(), of_source.last - changed + 1),
                   "store them as they are now", "leave them out"));
  of_source.trusted = answer == ResumeFile::Answer::kSkip;
  if (of_source.trusted) return true;
  found_.erase(origin.source);
  return false;
}

void UncheckpointedTail::label(BatchBuilder& batch, const RecordOrigin& last) {
  batch.set_producer(file_.source(last.source).producer_id, 0,
                     sequence_of(last.offset - (batch.count() - 1)));
}

void UncheckpointedTail::on_batch_stored(const StoredRun& run) {
  Partition& partition = partitions_.at(run.at);
  const Offset end = run.base + run.records;
  partition.end = {
      end, Witness{end - 1, static_cast<std::uint64_t>(file_.source(run.source).producer_id)}};
  partition.records += run.records;
  count_ += run.records;
  if (file_.on_stored) file_.on_stored(run);
}

void UncheckpointedTail::on_transaction(const TopicPartition& at, Witness last,
                                        std::int64_t records) {
  Partition& partition = partitions_.at(at);
  partition.end = {last.offset + 1, last};
  partition.records += records;
  count_ += records;
}

bool UncheckpointedTail::has_found_beyond(const InputProgress& input) const {
  return std::ranges::any_of(
      found_, [&](const auto& a) { return a.second.last >= input.source(a.first).next; });
}

void UncheckpointedTail::update_target(const InputProgress& input) {
  if (file_.before_checkpoint) file_.before_checkpoint();
  TargetProgress& next = file_.target();
  std::set<TopicPartition> uncovered;  // The next run must search these again.
  std::erase_if(found_, [&](const auto& a) { return a.second.last < input.source(a.first).next; });
  for (const auto& [source, of_source] : found_)
    for (const auto& [at, found] : of_source.partitions)
      if (found.last >= input.source(source).next) uncovered.insert(at);
  next.count = count_;
  const auto& saved = file_.state().done.input.sources;
  bool advances = input.sources.size() != saved.size();
  input.sources.each_difference(saved, [&](std::size_t i) {
    advances = advances || input.sources[i].next != saved[i].next ||
               input.sources[i].producer_id != saved[i].producer_id;
  });
  for (auto& [at, partition] : partitions_) {
    // Even where the end stays, a later checkpoint covers records that were found beyond it.
    if (partition.records > 0 && advances) next.ends[at].last = partition.end.last;
    if (!uncovered.contains(at)) {
      next.ends[at] = partition.end;
      partition.records = 0;
    }
    next.count -= partition.records;
  }
  CHECK(next.count >= 0);
  if (input.ended && found_.empty()) next.finish();
}

}  // namespace spool
