// A replica's integrity: verified reads, the agreed log start offset, and repair from other
// replicas. The Scrubber decides when.

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "broker/partition/epoch_check.h"
#include "broker/partition/partition.h"
#include "log/check/mend_indexes.h"
#include "log/checkpoint.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/tiered_retention.h"
#include "log/inventory.h"
#include "log/lookup.h"
#include "log/segment_source.h"

namespace spool::broker {

namespace {

constexpr std::int64_t kRepairChunkBytes = std::int64_t{1} << 20;

/// Whether the store has intact copies of all local records below `end`. Reads them.
bool is_intact_in_store(const LogEnv& env, const PartitionPlace& place, const PartitionView& view,
                        Offset end) {
  const auto is_intact = [&](const RemoteSegment& segment) {
    if (segment.end <= view.local_start || segment.base >= end) return true;
    return std::ranges::all_of(kRemoteSuffixes, [&](std::string_view suffix) {
      return check_remote(env, place, segment, suffix, [](Bytes) {}).has_value();
    });
  };
  return view.remote && std::ranges::all_of(view.remote->segments, is_intact);
}

}  // namespace

kafka::ErrorCode Partition::report_damage(Offset offset, const Error& error) {
  if (!listeners_.damage) return kafka::ErrorCode::kCorruptMessage;
  {
    // The read may have failed for damage further on, whose repair checks the whole log.
    const std::lock_guard guard(mutex_);
    const auto* const hole = producers_.hole_after(offset);
    if (hole != nullptr && offset < hole->undecided.next_offset)
      listeners_.damage(offset, error.message());
    if (hole != nullptr) offset = hole->offset;
  }
  return listeners_.damage(offset, error.message()) == DamageState::kRepairing
             ? kafka::ErrorCode::kNotLeaderOrFollower
             : kafka::ErrorCode::kCorruptMessage;
}

/// Needs the mutex. A retry of a batch that is in a damaged part would be stored twice.
bool Partition::sequences_await_repair() {
  return std::ranges::any_of(producers_.holes(), [this](const ProducerState::Hole& hole) {
    return hole.offset >= log_start_ && listeners_.damage &&
           listeners_.damage(hole.offset, fmt::format("'{}' is damaged at offset {}", place_.dir,
                                                      hole.offset.value())) ==
               DamageState::kRepairing;
  });
}

/// Needs the mutex. The log must not start after this in either tier.
Offset Partition::due_start() const {
  return std::max(
      {agreed_start_.value_or(kOffsetMax), restarted_at_, remote_ ? remote_->start : Offset(0)});
}

/// Needs the mutex. The local log must not start after this.
Offset Partition::due_local_start() const {
  if (!remote_ || remote_->segments.empty()) return due_start();
  return place_.config.tier.discards ? kOffsetMax : std::max(due_start(), remote_->end());
}

/// Needs the mutex, and start_ as the files have it. Readers of a lost start must get an error
/// rather than skip it, so start_ becomes the agreed one.
void Partition::check_start() {
  const Offset due = due_local_start();
  start_lost_ = due != kOffsetMax && (start_ > due_start() || log_start_ > due);
  if (!start_lost_) return;
  if (listeners_.damage) listeners_.damage(std::min(due, log_start_), lost_start().message());
  start_ = std::min(start_, due_start());
}

Error Partition::lost_start() const {
  return {Errc::kCorrupt, 0,
          fmt::format("'{}' has lost the start of its log: it should begin at offset {}",
                      place_.dir, due_start().value())};
}

/// Needs the mutex. The file must exist before the first compaction, after which an earlier loss
/// would look like a gap.
void Partition::renew_inventory() {
  if (agreed_start_ && (place_.config.compact || !place_.dense_now()))
    (void)keep_inventory(env_, place_);  // or next time
}

bool Partition::set_agreed_start(Offset start) {
  const std::lock_guard guard(mutex_);
  if (agreed_start_ < start) {
    const bool first = !std::exchange(agreed_start_, start);
    const bool was_lost = start_lost_;
    if (slices_ && (first || was_lost)) (void)look_at_start();
    if (was_lost && (appender_ || parked_)) know_end();  // the high watermark follows the start
    if (appender_ && first) renew_inventory();
  }
  return (appender_ || parked_) && start_ < start;
}

void Partition::adopt_leader_start(Offset start) {
  const std::lock_guard guard(mutex_);
  if (agreed_start_) agreed_start_ = std::max(*agreed_start_, start);
}

Result<void> Partition::trim_to_agreed_start() {
  std::unique_lock guard(mutex_);
  const Offset target = std::min(agreed_start_.value_or(Offset(0)), shown().next_offset);
  if (target <= start_) return {};
  guard.unlock();
  TRY(trim(target));
  return {};
}

void Partition::set_agreed_purge(Offset offset) {
  const std::lock_guard guard(mutex_);
  agreed_purge_ = offset;
}

Offset Partition::begin_purge(bool hold) {
  const std::lock_guard guard(mutex_);
  if (hold) return Offset(0);
  replicas_->copiers().clear();
  return agreed_purge_;
}

bool Partition::has_lost_start() const {
  const std::lock_guard guard(mutex_);
  return start_lost_;
}

Offset Partition::begin_scrub() {
  look_again();
  const std::lock_guard guard(mutex_);
  close_if_folder_is_lost();
  renew_inventory();
  if ((appender_ || parked_) && end_.next_offset > log_start_) {
    know_end();
    producers_.scrub_files();
  }
  return std::max(start_, std::min(log_start_, due_local_start()));
}

Result<void> Partition::scrub_indexes(Offset base) {
  const PartitionPlace here = place();
  const bool closed = base < bounds().segment;
  if (!indexes_are_wrong(env_, here, base, closed)) return {};
  if (!closed) TRY(end_segment());  // the appender has them open
  return mend_indexes(env_, here, base);
}

/// An appender refuses such a file, but takes a missing one for unknown.
void Partition::discard_malformed_epochs(const std::string& dir) const {
  const auto epochs = read_epochs(env_.fs, dir);
  if (!epochs && epochs.error().code == Errc::kCorrupt)
    (void)env_.fs.unlink(join_path(dir, kEpochFile));
}

/// Needs the mutex. `appender` is nullptr while the log is parked.
void Partition::load_epochs(Appender* appender) {
  discard_malformed_epochs(place_.dir);
  std::vector<EpochStart>& epochs = replicas_->epochs();
  auto read = read_epochs(env_.fs, place_.dir);
  if (!read) return;
  epochs = std::move(*read);
  const auto batch_at = [this](Offset offset) -> std::optional<BatchHeader> {
    const auto slice = slices_->find(offset, 0, true, end_);
    std::array<std::byte, kBatchHeaderBytes> raw{};
    if (!slice || !slice->file || slice->file->read_at(raw, slice->position) != raw.size())
      return std::nullopt;
    return BatchHeader::decode(raw.data());
  };
  const EpochSource log{log_start_, end_.next_offset, batch_at};
  // Headers are enough to confirm the file, but only intact batches may overrule it.
  const auto intact_at = [this](Offset offset) -> std::optional<BatchHeader> {
    const auto slice = slices_->find(offset, 0, true, end_, /*strict=*/true);
    std::string batch;
    if (!slice || !slice->file || !read_intact(*slice, offset, {}, batch)) return std::nullopt;
    return BatchHeader::decode(as_bytes(batch).data());
  };
  const EpochSource evidence = epochs.empty() ? log : EpochSource{log.start, log.end, intact_at};
  slices_->forget();
  const bool fits = epochs_fit(epochs, log) || epochs_fit(epochs, evidence);
  const Epoch current(replicas_->state().leader_epoch);
  auto rebuilt = fits ? std::nullopt : epochs_of_batches(evidence, current);
  slices_->forget();
  if (!rebuilt) return;  // if a batch is wrong, the scrub replaces it
  env_.note_rebuilt(join_path(place_.dir, kEpochFile));
  epochs = std::move(*rebuilt);
  end_.epoch = replicas_->state().leader == replicas_->me() ? current : epochs.back().epoch;
  const auto save = [&]() -> Result<void> {
    {
      TRY_ASSIGN(const auto operation, env_.locks.begin());
      TRY_ASSIGN(const auto lock, env_.locks.lock_append(place_.topic, place_.partition));
      TRY(write_epochs(env_.fs, place_.dir, epochs, env_.file_mode));
    }
    return appender != nullptr ? appender->lead(end_.epoch) : Result<void>();
  };
  if (const auto saved = save(); !saved) env_.reporter.event(saved.error().message());
}

Result<IntactBatches> Partition::read_verified(Offset offset, Offset limit, std::string& out) {
  // A failure counts only under the mutex, which keeps the log from being truncated meanwhile.
  for (bool certain = false;; certain = true) {
    std::unique_lock guard(mutex_);
    out.clear();
    if (!appender_ && !parked_) return fail(Errc::kConflict, place_.name() + " is not open");
    const Appender::End& end = limit < end_.next_offset ? shown() : end_;
    if (offset >= end.next_offset) return IntactBatches{0, offset};
    if (certain) slices_->forget();
    auto slice = find_slice(offset, kRepairChunkBytes, true, end);
    if (!slice) return fail(slice.error());
    if (slice->bytes == 0) return IntactBatches{0, offset};
    const std::vector<EpochStart> epochs = replicas_->epochs();
    if (!certain) guard.unlock();
    auto intact = read_intact(*slice, offset, {.epochs = epochs}, out);
    if (intact || certain) return intact;
  }
}

/// The epoch file has no checksum. If another replica has the same batch at `offset`, the file is
/// what is wrong, and gets that batch's epoch. Returns whether it was changed.
Result<bool> Partition::mend_epochs(Offset offset, Bytes theirs) {
  const std::lock_guard guard(mutex_);
  std::string own;
  const auto slice = find_slice(offset, 1, true, end_);
  if (!slice || slice->bytes == 0 || !read_intact(*slice, offset, {}, own) ||
      !std::ranges::equal(as_bytes(own), theirs.first(std::min(theirs.size(), own.size()))))
    return false;
  const BatchHeader batch = BatchHeader::decode(theirs.data());
  std::vector<EpochStart> epochs = replicas_->epochs();
  std::erase_if(epochs, [&](const EpochStart& e) {
    return e.start < batch.base_offset
               ? e.epoch > batch.leader_epoch
               : e.start == batch.base_offset || e.epoch <= batch.leader_epoch;
  });
  const auto at = std::ranges::lower_bound(epochs, batch.base_offset, {}, &EpochStart::start);
  if (at == epochs.begin() || at[-1].epoch != batch.leader_epoch)
    epochs.insert(at, {batch.leader_epoch, batch.base_offset});
  if (epochs == replicas_->epochs()) return false;
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto lock, env_.locks.lock_append(place_.topic, place_.partition));
  TRY(write_epochs(env_.fs, place_.dir, epochs, env_.file_mode));
  replicas_->epochs() = std::move(epochs);
  return true;
}

Result<void> Partition::refetch(Offset offset, const BatchSource& peers) {
  const auto active = [&] {
    const std::lock_guard guard(mutex_);
    return offset >= end_.segment;
  };
  // Only closed segments are rewritten. A lost end shows here, and is replicated again.
  if (active()) TRY(end_segment());
  // The other replicas may have compacted before this one ever did.
  if (const PartitionPlace here = place();
      here.config.compact && here.allow_gaps && here.dense_now())
    TRY(here.allow_gaps());
  TRY_ASSIGN(const auto cleaner,
             env_.locks.try_byte(DirLocks::compact_name(place().topic, place().partition.value())));
  if (!cleaner) return fail(Errc::kConflict, "the log cleaner is running");

  std::unique_lock guard(mutex_);
  const PartitionPlace place = place_;
  const std::uint64_t truncations = truncations_;
  const std::vector<EpochStart> epochs = replicas_->epochs();
  const Offset due = due_local_start();
  const Offset agreed = due_start();
  const Offset purged = agreed_purge_;
  const bool start_lost = start_lost_;
  TRY_ASSIGN(const PartitionView view, view_partition(env_, place, remote_));
  guard.unlock();
  const auto exclusively = [&](const std::function<Result<void>()>& step) -> Result<void> {
    const std::lock_guard one(open_mutex_);
    const std::lock_guard locked(mutex_);
    if (truncations_ != truncations) return fail(Errc::kConflict, "the log was truncated");
    const Result<void> done = step();
    slices_->forget();
    locate_read_limits();
    TRY(done);
    return look_at_start();
  };

  const auto& bases = view.files.segments;
  if (start_lost && !bases.empty() && view.local_start > bases.front())
    TRY(exclusively([&]() -> Result<void> {
      TRY_ASSIGN(const auto operation, env_.locks.begin());
      TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
      return set_log_start(env_, place.topic, place.partition, std::min(agreed, view.log_start));
    }));
  const auto next = std::ranges::upper_bound(bases, offset);
  if (next == bases.end()) return {};
  const auto damaged = static_cast<std::size_t>(next - bases.begin());
  // Below the purge offset, a copy lacks tombstones and markers. So whatever precedes it is copied
  // too: this replica may still have the records that they belonged to.
  const bool from_start = damaged > 0 && next[-1] < purged;
  TRY_ASSIGN(const auto cleaned, checkpoint_offset(env_, kCleanerCheckpoint, place));
  const auto source = [&](Offset from) -> Result<std::string> {
    std::string batches;
    const bool own = read_verified(from, kOffsetMax, batches).has_value();
    if (own && !(from_start && from < purged)) return batches;
    auto theirs = peers(from);
    if (own && !theirs && (theirs.error().code == Errc::kCorrupt || cleaned >= purged))
      return batches;
    TRY_ASSIGN(batches, std::move(theirs));
    // Beyond the high watermark, this log may have diverged from the others.
    if (from >= this->agreed()) return fail(Errc::kConflict, "the records are not committed yet");
    TRY_ASSIGN(const bool mended, own ? false : mend_epochs(from, as_bytes(batches)));
    if (mended) return fail(Errc::kConflict, "its leader epochs were corrected first");
    const IntactBatches intact =
        intact_batches(as_bytes(batches), from, {.dense = place.dense_now(), .epochs = epochs});
    if (intact.bytes == 0)
      return fail(Errc::kCorrupt, "the other replicas' records do not fit this log");
    batches.resize(static_cast<std::size_t>(intact.bytes));
    return batches;
  };
  // Before copying what may be a gigabyte.
  if (const auto available = source(offset); !available) {
    const Errc code = available.error().code;
    TRY_ASSIGN(const std::size_t offloaded, count_offloaded(env_, place, view));
    if ((code != Errc::kCorrupt && code != Errc::kUnreachable) || damaged == 0 ||
        damaged > offloaded || start_lost || !is_intact_in_store(env_, place, view, *next))
      return fail(available.error());
    return exclusively([&]() -> Result<void> {
      TRY_ASSIGN(const auto operation, env_.locks.begin());
      TRY_ASSIGN(const auto lock, env_.locks.lock_append(place.topic, place.partition));
      TRY(remove_segments(env_, place, std::span(bases).first(damaged)));
      return cut_epochs(env_, place, *next);
    });
  }
  // What is below the log start offset may be gone everywhere.
  const Offset base = from_start ? bases.front() : damaged > 0 ? next[-1] : due;
  const Offset first = std::max(base, std::min(view.local_start, due));
  // The other replica may have compacted less than this one, but has reached the purge offset.
  if (const Offset dirty = std::max(first, purged); cleaned > dirty) {
    TRY_ASSIGN(const auto operation, env_.locks.begin());
    TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
    TRY(set_checkpoint(env_, kCleanerCheckpoint, place.topic, place.partition, dirty));
  }
  // The damaged segment comes last, so that a repair that is interrupted begins again.
  Offset from = first;
  for (auto end = std::ranges::upper_bound(bases, first); end <= next; from = *end++)
    TRY(refetch_segment(env_, place, {from, *end, source, exclusively}));
  return exclusively([&]() -> Result<void> {
    // An interrupted repair may have left the damaged segment in front of its replacement.
    if (first > bases.front() && first <= std::min(view.local_start, due)) {
      TRY_ASSIGN(const auto operation, env_.locks.begin());
      TRY_ASSIGN(const auto lock, env_.locks.lock_append(place.topic, place.partition));
      TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place.dir));
      const auto kept = std::ranges::upper_bound(files.segments, first) - 1;
      TRY(remove_segments(env_, place, {files.segments.begin(), kept}));
    }
    slices_->forget();
    producers_.unload();
    return producers_.load_for_readers();
  });
}

}  // namespace spool::broker
