#include "log/deletion/tiered_retention.h"

#include <algorithm>
#include <numeric>

#include "log/deletion/expiry.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/retention_check.h"
#include "log/deletion/trim.h"

namespace spool {

namespace {

Epoch leader_epoch_at(const std::vector<EpochStart>& epochs, Offset offset) {
  const auto after = std::ranges::upper_bound(epochs, offset, {}, &EpochStart::start);
  return after == epochs.begin() ? Epoch(-1) : after[-1].epoch;
}

/// nullopt if nothing can be older than `ms`.
std::optional<TimestampMs> retention_cutoff(const LogEnv& env, std::int64_t ms) {
  const std::int64_t now = env.clock.now().value();
  return ms < 0 || now < ms ? std::nullopt : std::optional(TimestampMs(now - ms));
}

Result<std::vector<std::int64_t>> segment_sizes(const LogEnv& env, const PartitionPlace& place,
                                                const PartitionView& view,
                                                const std::vector<Offset>& bases) {
  std::vector<std::int64_t> out;
  for (const Offset base : bases) {
    if (const RemoteSegment* const remote = view.remote_segment(base)) {
      out.push_back(remote->bytes());
    } else {
      TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, base));
      out.push_back(log.size);
    }
  }
  return out;
}

/// Kafka's rule: a segment goes if the rest still has `limit` bytes.
std::size_t count_over(const std::vector<std::int64_t>& sizes, std::int64_t limit) {
  std::int64_t left = std::accumulate(sizes.begin(), sizes.end(), std::int64_t{0});
  std::size_t count = 0;
  while (limit >= 0 && count + 1 < sizes.size() && left - sizes[count] >= limit)
    left -= sizes[count++];
  return count;
}

/// Applies retention.ms and retention.bytes to both tiers.
Result<Expired> expire_both(const LogEnv& env, const PartitionPlace& place, Offset agreed) {
  TRY_ASSIGN(const Offset planned, expired_below_tiered(env, place, agreed));
  if (planned == Offset(0)) return Expired{};
  TRY_ASSIGN(const Offset start, confirm_expiry(env, place, {.start = planned}));
  TRY_ASSIGN(const TrimResult done, trim_partition(env, place, start, TrimBelowStart::kNothing));
  return Expired{done.segments, done.bytes};
}

/// Whether the remote segments that overlap [base, end) are all older than `cutoff`. As in Kafka, a
/// segment with a timestamp in the future counts from its modification time.
bool remote_range_older(const RemoteLog& log, Offset base, Offset end, TimestampMs cutoff,
                        TimestampMs now) {
  const auto after = std::ranges::lower_bound(log.segments, end, {}, &RemoteSegment::base);
  for (auto at = after; at != log.segments.begin() && at[-1].end > base; --at)
    if ((at[-1].newest() > now ? at[-1].modified : at[-1].newest()) >= cutoff) return false;
  return true;
}

Result<Expired> expire_local(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  if (!view.remote || view.files.unfinished_swap) return Expired{};
  const auto& bases = view.files.segments;
  TRY_ASSIGN(const std::size_t offloaded, count_offloaded(env, place, view));
  TRY_ASSIGN(const auto sizes, segment_sizes(env, place, view, bases));
  const auto cutoff = retention_cutoff(env, place.config.tier.local_ms);
  std::size_t count = std::min(count_over(sizes, place.config.tier.local_bytes), offloaded);
  while (count < offloaded &&
         (bases[count + 1] <= view.log_start ||
          (cutoff && remote_range_older(*view.remote, bases[count], bases[count + 1], *cutoff,
                                        env.clock.now()))))
    ++count;
  if (count == 0) return Expired{};
  TRY_ASSIGN(const Offset start,
             confirm_expiry(env, place, {.start = bases[count], .local_copies = true}));
  count = static_cast<std::size_t>(std::ranges::lower_bound(bases, start) - bases.begin());
  // The manifest's writer may have died before it synced the rename.
  TRY(env.fs.sync_dir(place.dir));
  TRY(remove_segments(env, place, std::span(bases).first(count)));
  TRY(cut_epochs(env, place, bases[count]));
  const auto gone = std::span(sizes).first(count);
  return Expired{std::ssize(gone), std::accumulate(gone.begin(), gone.end(), std::int64_t{0})};
}

}  // namespace

Result<std::size_t> count_offloaded(const LogEnv& env, const PartitionPlace& place,
                                    const PartitionView& view) {
  const auto& bases = view.files.segments;
  if (bases.size() < 2) return std::size_t{0};
  TRY_ASSIGN(const auto epochs, read_epochs(env.fs, place.dir));
  std::size_t count = 0;
  for (; count + 1 < bases.size(); ++count) {
    const Offset last = bases[count + 1] - 1;
    if (last < view.log_start) continue;
    const RemoteSegment* const remote = view.remote ? view.remote->find(last) : nullptr;
    if (remote == nullptr || leader_epoch_at(remote->epochs, last) != leader_epoch_at(epochs, last))
      break;
  }
  return count;
}

Result<bool> offload_due(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  if (view.remote && !view.remote->segments.empty() && view.remote->start < view.log_start)
    return true;
  TRY_ASSIGN(const std::size_t offloaded, count_offloaded(env, place, view));
  return place.config.tier.uploads && offloaded + 1 < view.files.segments.size();
}

Result<std::int64_t> offload_backlog(const LogEnv& env, const PartitionPlace& place,
                                     const RemoteLogPtr& known) {
  if (!place.config.tier.uploads) return 0;
  TRY_ASSIGN(const PartitionView view, view_partition(env, place, known));
  TRY_ASSIGN(const std::size_t offloaded, count_offloaded(env, place, view));
  TRY_ASSIGN(const auto sizes, segment_sizes(env, place, view, view.files.segments));
  if (sizes.empty()) return 0;
  return std::accumulate(sizes.begin() + static_cast<std::ptrdiff_t>(offloaded), sizes.end() - 1,
                         std::int64_t{0});
}

Result<bool> has_remote_tier(const LogEnv& env, const PartitionPlace& place) {
  if (place.config.tier.enabled) return true;
  if (place.config.tier.discards) return false;
  TRY_ASSIGN(const RemoteLogPtr log, read_remote_log(env, place));
  return log && !log->segments.empty();
}

Result<Offset> expired_below_tiered(const LogEnv& env, const PartitionPlace& place, Offset agreed) {
  const auto cutoff = retention_cutoff(env, place.config.retention_ms);
  if ((!cutoff && place.config.retention_bytes < 0) || agreed == kNoneAgreed) return Offset(0);
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  const std::vector<Offset> bases = view.all_segments();
  TRY_ASSIGN(const auto sizes, segment_sizes(env, place, view, bases));
  std::size_t count = count_over(sizes, place.config.retention_bytes);
  for (; cutoff && count + 1 < bases.size(); ++count) {
    if (bases[count + 1] <= view.log_start) continue;
    const RemoteSegment* const remote = view.remote_segment(bases[count]);
    TRY_ASSIGN(const bool old, remote != nullptr
                                   ? Result<bool>(remote->newest() < *cutoff)
                                   : segment_expired(env, place, bases[count], *cutoff));
    if (!old) break;
  }
  while (count > 0 && bases[count] > agreed)
    --count;
  if (count == 0 || bases[count] <= view.log_start) return Offset(0);
  return bases[count];
}

Result<Expired> expire_tiered(const LogEnv& env, const PartitionPlace& place, Offset agreed) {
  // First, because it writes nothing and so works on a full disk.
  TRY_ASSIGN(const Expired local, expire_local(env, place));
  const auto both = expire_both(env, place, agreed);
  // Another process has just deleted a segment.
  if (!both && both.error().code == Errc::kNotFound) return local;
  if (!both) return both;
  return Expired{local.segments + both->segments, local.bytes + both->bytes};
}

}  // namespace spool
