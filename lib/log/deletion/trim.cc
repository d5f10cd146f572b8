#include "log/deletion/trim.h"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "log/appender.h"
#include "log/checkpoint.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/tiered_retention.h"
#include "log/lookup.h"
#include "log/recover.h"
#include "log/segment.h"
#include "log/swap.h"

namespace spool {

namespace {

Result<TrimResult> plan_in(const LogEnv& env, const PartitionPlace& place,
                           const PartitionView& view, Offset target, TrimBelowStart below) {
  TrimResult plan{view.log_start, view.log_start, view.log_end, 0, 0};
  if (target > view.log_end || (target < view.log_start && below == TrimBelowStart::kFails))
    return fail(
        Errc::kOutOfRange,
        fmt::format("{}: offset {} is out of range: the log spans offsets {} to {}", place.name(),
                    target.value(), view.log_start.value(), view.log_end.value()));
  plan.new_start = std::max(target, view.log_start);
  const std::vector<Offset> bases = view.all_segments();
  for (std::size_t i = 0; i < bases.size(); ++i) {
    const Offset end = i + 1 < bases.size() ? bases[i + 1] : view.log_end;
    // The last segment goes only where it holds something: else it is what keeps the log end.
    if (end > plan.new_start || end == bases[i]) break;
    const auto st = stat_segment_log(env.fs, place.dir, bases[i]);
    const RemoteSegment* const remote = view.remote_segment(bases[i]);
    plan.bytes += remote != nullptr ? remote->bytes() : st ? st->size : 0;
    ++plan.segments;
  }
  return plan;
}

Result<void> sync_segment(const LogEnv& env, const PartitionPlace& place, Offset base) {
  TRY_ASSIGN(const auto log, env.fs.open(segment_path(place.dir, base, kLogSuffix),
                                         OpenMode::kReadWrite, env.file_mode));
  auto synced = log->sync();
  // The first failure is the one to report.
  if (!synced) (void)distrust_segment(env, place, base);
  return synced;
}

/// Empty files of a segment at the log end, so that the segment `last` can go too. Nothing is
/// written: the disk may be full. But should this be cut short, others append to the new one, and a
/// segment that another one follows is never looked at again: it has to be on disk.
Result<void> begin_segment(const LogEnv& env, const PartitionPlace& place, Offset last,
                           Offset base) {
  TRY(sync_segment(env, place, last));
  for (const char* suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix}) {
    const OpenMode how = suffix == kLogSuffix ? OpenMode::kCreate : OpenMode::kReplace;
    TRY(env.fs.open(segment_path(place.dir, base, suffix), how, env.file_mode));
  }
  return env.fs.sync_dir(place.dir);
}

/// Writes down where the log starts, when that is within a segment, and cuts the epochs to it.
Result<void> note_start(const LogEnv& env, const PartitionPlace& place, Offset start, bool tiered) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  std::optional<Offset> noted;
  if (!files.segments.empty() && (tiered || files.segments.front() < start)) {
    noted = start;
    if (files.segments.back() < start) {
      // Else a power cut could take the end of the log back behind its start.
      TRY(sync_segment(env, place, files.segments.back()));
    }
  }
  TRY(set_log_start(env, place.topic, place.partition, noted));
  return cut_epochs(env, place, start);
}

/// One try; nullopt when somebody has to look at the end of the log first.
Result<std::optional<TrimResult>> try_trim(const LogEnv& env, const PartitionPlace& place,
                                           Offset target, TrimBelowStart below) {
  TRY_ASSIGN(const auto byte, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  TRY_ASSIGN(PartitionView view, view_partition(env, place));
  if (view.files.unfinished_swap) {
    TRY(finish_swaps(env, place));
    TRY_ASSIGN(view, view_partition(env, place));
  }
  TRY_ASSIGN(TrimResult plan, plan_in(env, place, view, target, below));
  if (plan.new_start == view.log_start && plan.segments == 0) return std::optional(plan);
  const auto count = static_cast<std::int64_t>(view.files.segments.size());
  const std::int64_t remote = std::ssize(view.all_segments()) - count;
  std::int64_t now = std::max<std::int64_t>(plan.segments - remote, 0);
  const bool all = now == count;
  if (all) --now;
  const std::span bases(view.files.segments);
  const bool tiered = view.remote && !view.remote->segments.empty();
  if (tiered) {
    // The remote segments stay for now, so a crash must not leave a gap after them.
    TRY_ASSIGN(const std::size_t offloaded, count_offloaded(env, place, view));
    TRY(remove_segments(env, place,
                        bases.first(std::min(offloaded, static_cast<std::size_t>(now)))));
    TRY(note_start(env, place, plan.new_start, tiered));
  }
  TRY(remove_segments(env, place, bases.first(static_cast<std::size_t>(now))));
  if (all) {
    const Offset last = view.files.segments.back();
    TRY_ASSIGN(const WalkEnd end, end_of_segment(env, place, last));
    if (end.bytes_left) return std::optional<TrimResult>();
    TRY(begin_segment(env, place, last, view.log_end));
    TRY(remove_segments(env, place, {&last, 1}));
  }
  TRY(note_start(env, place, plan.new_start, tiered));
  return std::optional(plan);
}

}  // namespace

Result<TrimResult> plan_trim(const LogEnv& env, const PartitionPlace& place, Offset target,
                             TrimBelowStart below) {
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  return plan_in(env, place, view, target, below);
}

Result<TrimResult> trim_partition(const LogEnv& env, const PartitionPlace& place, Offset target,
                                  TrimBelowStart below) {
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto topics, env.locks.lock_byte("topics"));
  constexpr int kAttempts = 10;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    TRY_ASSIGN(const auto done, try_trim(env, place, target, below));
    if (done) return *done;
    // Bytes at the end that are no whole batch: what became of them decides which offsets are
    // still to be given out, and that is the appender's to say.
    Appender appender(env, place);
    TRY(appender.open());
  }
  return fail(Errc::kConflict,
              fmt::format("{}: other producers keep leaving an incomplete batch at the log end",
                          place.name()),
              {"try again"});
}

}  // namespace spool
