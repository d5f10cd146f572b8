// A follower that compares its log with the leader's, and replaces what differs; see resync.h.

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "broker/partition/partition.h"
#include "log/checkpoint.h"
#include "log/deletion/remove_segments.h"
#include "log/overlap.h"

namespace spool::broker {

namespace {

constexpr std::int64_t kResyncChunkBytes = std::int64_t{1} << 20;
constexpr std::int64_t kResyncNoSpaceMs = 30'000;

/// Takes the first of some intact batches.
BatchHeader pop_batch(Bytes& batches) {
  const BatchHeader header = BatchHeader::decode(batches.data());
  batches = batches.subspan(static_cast<std::size_t>(header.size()));
  return header;
}

}  // namespace

Result<void> Partition::load_resync(bool directory_is_copy) {
  const std::lock_guard guard(mutex_);
  if (!env_.fs.stat(place_.dir)) return {};
  const std::string mark = join_path(place_.dir, kCompareFile);
  const std::string replacement = join_path(place_.dir, kReplacementFile);
  if (directory_is_copy) {
    resync_ = Resync{};
    TRY(unlink_if_there(env_.fs, replacement));  // it may belong to another state of the log
    TRY(env_.fs.open(mark, OpenMode::kCreate, env_.file_mode));
    return env_.fs.sync_dir(place_.dir);
  }
  if (env_.fs.stat(replacement)) {
    resync_ = Resync{.phase = Resync::Phase::kInstalling};
  } else if (env_.fs.stat(mark)) {
    resync_ = Resync{};
  }
  return {};
}

bool Partition::may_hide_records(Offset from, Offset to) const {
  const std::lock_guard guard(mutex_);
  if (!resync_ || resync_->cause != Resync::Cause::kCopy || to <= from) return false;
  const auto files = list_partition(env_.fs, place_.dir);
  return !files || std::ranges::upper_bound(files->segments, from) !=
                       std::ranges::upper_bound(files->segments, to);
}

/// Needs the mutex. Ordinary replication goes on from the log as it is.
void Partition::end_resync() {
  const bool needs_compaction = std::exchange(resync_, std::nullopt)->needs_compaction;
  const auto tidy = [&]() -> Result<void> {
    if (!env_.fs.stat(place_.dir)) return {};
    if (needs_compaction) {  // the checkpoint may be newer than the segments
      TRY_ASSIGN(const auto operation, env_.locks.begin());
      TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
      TRY(set_checkpoint(env_, kCleanerCheckpoint, place_.topic, place_.partition, std::nullopt));
    }
    for (const char* name : {kCompareFile, kStagedFile, kReplacementFile})
      TRY(unlink_if_there(env_.fs, join_path(place_.dir, name)));
    return env_.fs.sync_dir(place_.dir);
  };
  if (const auto done = tidy(); !done) env_.reporter.event(done.error().message());
}

/// Needs the mutex.
void Partition::begin_full_copy() {
  env_.reporter.event(
      fmt::format("{}: copying the partition again: the other replicas have removed "
                  "tombstones or transaction markers that this one has not seen",
                  place_.name()));
  resync_ = Resync{.phase = Resync::Phase::kStaging, .cause = Resync::Cause::kPurged};
}

/// Needs the mutex. Returns whether to fetch again at once.
Result<bool> Partition::take_for_resync(const ReplicaNews& news) {
  using Phase = Resync::Phase;
  const Resync::Cause cause = resync_->cause;
  if (news.error == kafka::ErrorCode::kReplicaNotAvailable) {  // the leader is a copy too
    uncompared_ = true;
    end_resync();
    return true;
  }
  if (news.error == kafka::ErrorCode::kOffsetOutOfRange || news.diverging) {
    resync_ = Resync{.phase = cause == Resync::Cause::kCopy ? Phase::kComparing : Phase::kStaging,
                     .cause = cause,
                     .from = news.log_start,
                     .next = news.log_start};
    if (news.log_start >= end_.next_offset) end_resync();  // the whole log has expired
    return true;
  }
  if (news.error != kafka::ErrorCode::kNone) return false;

  Bytes batches = as_bytes(news.records);
  batches =
      batches.first(static_cast<std::size_t>(intact_batches(batches, resync_->next, {}).bytes));
  if (batches.empty() && resync_->next < news.high) return false;  // throttled
  if (resync_->phase == Phase::kComparing) {
    TRY_ASSIGN(const Comparison found, compare_batches(batches));
    if (found == Comparison::kHasPurgedRecords) {
      begin_full_copy();
      return true;
    }
    if (found == Comparison::kComplete) {
      if (resync_->next < std::min(end_.next_offset, news.high)) return true;
      // Within one file, the leader epochs show whether the rest has diverged.
      if (resync_->next >= end_.segment) {
        end_resync();
        return true;
      }
    }
    env_.reporter.event(
        fmt::format("{}: this copy does not match the leader's log from offset {}; fetching a "
                    "replacement",
                    place_.name(), resync_->next.value()));
    resync_->phase = Phase::kStaging;
    resync_->from = resync_->next;
  }
  auto staged = stage_batches(batches, news);
  if (staged) return true;
  // The fetch offset may have reached the high watermark, and the other partitions need the space.
  resync_ = Resync{.phase = cause == Resync::Cause::kCopy ? Phase::kComparing : Phase::kStaging,
                   .cause = cause};
  if (staged.error().code == Errc::kNoSpace) {
    resync_->retry_ms = steady_ms() + kResyncNoSpaceMs;
    (void)env_.fs.unlink(join_path(place_.dir, kStagedFile));
    staged.error().context = fmt::format(
        "{}: cannot keep the log and its replacement; free some space, or stop this node and "
        "delete '{}'",
        place_.name(), place_.dir);
  }
  return fail(staged.error());
}

/// Needs the mutex. Advances `theirs` and the fetch offset past the batches that this log has.
Result<Partition::Comparison> Partition::compare_batches(Bytes& theirs) {
  Resync& resync = *resync_;
  Offset read_to = std::max(resync.next, log_start_);
  std::string buffer;
  Bytes own;
  const auto compare = [&](const BatchHeader& wanted) -> Result<Comparison> {
    bool found = wanted.count == 0 || (wanted.next_offset() <= log_start_ && !start_lost_) ||
                 wanted.base_offset >= end_.next_offset;
    while (!own.empty() || read_to < std::min(wanted.next_offset(), end_.next_offset)) {
      if (own.empty()) {
        TRY_ASSIGN(const Slice slice, find_slice(read_to, kResyncChunkBytes, true, end_));
        if (slice.bytes == 0) break;
        TRY_ASSIGN(const IntactBatches intact, read_intact(slice, read_to, {}, buffer));
        // Where two segments overlap, readers get either one, and only one would be compared.
        if (intact.end > slice.limits.end) return Comparison::kDiffers;
        read_to = intact.end;
        own = as_bytes(buffer);
      }
      if (BatchHeader::decode(own.data()).base_offset >= wanted.next_offset()) break;
      const BatchHeader batch = pop_batch(own);
      const bool same = is_same_or_compacted(batch, wanted);
      found = found || same;
      if (batch.count == (same ? wanted.count : 0)) continue;
      // The leader lacks records of this batch. Compaction explains that only in the same history.
      const bool overlaps = wanted.count > 0 && batch.next_offset() > wanted.base_offset;
      if (!same && (overlaps || batch.leader_epoch < resync.last ||
                    batch.leader_epoch > wanted.leader_epoch))
        return Comparison::kDiffers;
      if (batch.base_offset < agreed_purge_) return Comparison::kHasPurgedRecords;
      resync.needs_compaction = true;
    }
    return found ? Comparison::kComplete : Comparison::kDiffers;
  };
  while (!theirs.empty() && resync.next < end_.next_offset) {
    const auto found = compare(BatchHeader::decode(theirs.data()));
    if (!found && is_damage(found.error())) return Comparison::kDiffers;
    if (found != Comparison::kComplete) return found;
    const BatchHeader passed = pop_batch(theirs);
    resync.next = passed.next_offset();
    resync.last = passed.leader_epoch;
  }
  return Comparison::kComplete;
}

/// Needs the mutex. Truncates the log once the staged batches reach the high watermark.
Result<void> Partition::stage_batches(Bytes batches, const ReplicaNews& news) {
  Resync& resync = *resync_;
  CHECK(resync.phase == Resync::Phase::kStaging);
  const std::string path = join_path(place_.dir, kStagedFile);
  TRY_ASSIGN(const auto file,
             env_.fs.open(path, resync.position == 0 ? OpenMode::kReplace : OpenMode::kReadWrite,
                          env_.file_mode));
  TRY(file->write_at(batches, resync.position));
  TRY(file->sync());
  resync.position += std::ssize(batches);
  while (!batches.empty()) {
    const BatchHeader staged = pop_batch(batches);
    resync.next = staged.next_offset();
    resync.last = staged.leader_epoch;
  }
  if (resync.next < news.high) return {};
  TRY(env_.fs.sync_dir(place_.dir));
  const bool purged = resync.cause == Resync::Cause::kPurged;
  TRY(purged || resync.from <= news.log_start ? begin_anew(resync.from, purged) : cut(resync.from));
  // After a truncation that went further, the replacement would leave a gap.
  if (end_.next_offset < resync.from) {
    end_resync();
    return {};
  }
  TRY(env_.fs.rename(path, join_path(place_.dir, kReplacementFile)));
  TRY(env_.fs.sync_dir(place_.dir));
  resync.phase = Resync::Phase::kInstalling;
  resync.position = 0;
  return {};
}

/// Appends a part of the replacement, so that other partitions get their turn in between. Returns
/// false if there is no replacement, or the log cannot be opened.
bool Partition::install_replacement() {
  const auto is_due = [this] { return resync_ && resync_->phase == Resync::Phase::kInstalling; };
  if (const std::lock_guard guard(mutex_); !is_due()) return false;
  const auto guard = lock_open();
  if (!appender_ || !is_due()) return false;
  const auto append_part = [this]() -> Result<bool> {
    TRY_ASSIGN(std::shared_ptr<File> file,
               env_.fs.open(join_path(place_.dir, kReplacementFile), OpenMode::kRead, 0));
    BatchReader reader(std::move(file), resync_->position, kResyncChunkBytes);
    while (reader.position() < resync_->position + 4 * kResyncChunkBytes) {
      TRY_ASSIGN(const BatchReader::Item item, reader.next());
      if (item != BatchReader::Item::kBatch) {
        TRY(appender_->sync());
        return false;
      }
      // After a restart, a gap before the first batch may be an end that the log has lost since.
      if (resync_->next == Offset(0) && reader.batch_position() == 0 &&
          end_.next_offset > log_start_ && reader.view().header.base_offset > end_.next_offset)
        return false;
      TRY(take_batches(reader.view().bytes));
      if (end_.next_offset < reader.view().header.next_offset()) return false;  // it was truncated
    }
    resync_->position = reader.position();
    return true;
  };
  const auto more = append_part();
  if (!more) env_.reporter.event(more.error().message());  // the rest is fetched again
  if (!more.value_or(false)) end_resync();
  if (!more) close_if_sync_failed();
  return true;
}

}  // namespace spool::broker
