#include "log/deletion/retention_check.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <vector>

#include <fmt/format.h>

#include "log/deletion/expiry.h"
#include "log/lookup.h"
#include "log/record_stream.h"
#include "log/segment.h"

namespace spool {
namespace {

/// Of each segment, with the producer snapshots of the last two.
Result<std::vector<std::int64_t>> measure_segments(const LogEnv& env, const PartitionPlace& place,
                                                   const PartitionView& view,
                                                   std::span<const Offset> bases) {
  std::vector<std::int64_t> sizes;
  for (const Offset base : bases) {
    if (const RemoteSegment* const remote = view.remote_segment(base)) {
      sizes.push_back(remote->bytes());
      continue;
    }
    const auto log = stat_segment_log(env.fs, place.dir, base);
    if (!log && log.error().code != Errc::kNotFound) return fail(log.error());
    sizes.push_back(log ? log->size : 0);
    if (sizes.size() + 2 > bases.size())
      sizes.back() +=
          env.fs.stat(segment_path(place.dir, base, kSnapshotSuffix)).value_or(FileStat()).size;
  }
  return sizes;
}

/// Whether the segment's records below `end` are older than retention.ms.
Result<bool> is_past_retention(const LogEnv& env, const PartitionPlace& place,
                               const PartitionView& view, Offset base, Offset end) {
  const auto cutoff = expiry_cutoff(env, place);
  if (!cutoff) return false;
  if (const RemoteSegment* const remote = view.remote_segment(base))
    return remote->newest() < *cutoff;
  TRY_ASSIGN(const bool whole, segment_expired(env, place, base, *cutoff));
  if (whole) return true;
  RecordStream stream(env, place, std::max(base, view.log_start), {.read_committed = false});
  while (stream.position() < end) {
    if (stream.between_batches()) TRY(env.go_on());
    TRY_ASSIGN(const RecordStream::Step step, stream.next());
    if (step != RecordStream::Step::kRecord || stream.record().offset >= end) break;
    const TimestampMs time = stream.record().timestamp;
    if (time < TimestampMs(0) || time >= *cutoff) return false;
  }
  return true;
}

/// Whether the offloaded segment that holds `last` is older than local.retention.ms.
bool is_past_local_retention(const LogEnv& env, const TierConfig& tier, const PartitionView& view,
                             Offset last) {
  const RemoteSegment* const remote = view.remote ? view.remote->find(last) : nullptr;
  if (remote == nullptr || tier.local_ms < 0) return false;
  const TimestampMs now = env.clock.now();
  return now - (remote->newest() > now ? remote->modified : remote->newest()) > tier.local_ms;
}

}  // namespace

Result<Offset> confirm_expiry(const LogEnv& env, const PartitionPlace& place,
                              const PlannedExpiry& plan) {
  PartitionPlace current = place;
  if (place.config_now) {
    TRY_ASSIGN(current.config, place.config_now());
  }
  const LogConfig& config = current.config;
  TRY_ASSIGN(const PartitionView view, view_partition(env, current));
  const std::vector<Offset> bases = plan.local_copies ? view.files.segments : view.all_segments();
  TRY_ASSIGN(const auto sizes, measure_segments(env, current, view, bases));
  const std::int64_t limit = plan.local_copies ? config.tier.local_bytes : config.retention_bytes;
  std::int64_t bytes =
      std::accumulate(sizes.begin(), sizes.end(), std::max(config.segment_bytes, plan.batch_bytes));
  const Offset old =
      config.retention_ms == place.config.retention_ms ? plan.confirmed_old : Offset(0);
  for (std::size_t i = 0; i < bases.size() && bases[i] < plan.start; bytes -= sizes[i++]) {
    const Offset end = i + 1 < bases.size() ? std::min(bases[i + 1], plan.start) : plan.start;
    if (end <= std::max(view.log_start, old) || (limit >= 0 && bytes > limit)) continue;
    const Result<bool> expired = plan.local_copies
                                     ? is_past_local_retention(env, config.tier, view, end - 1)
                                     : is_past_retention(env, current, view, bases[i], end);
    if (expired.value_or(false)) continue;
    // Another process has deleted or compacted it meanwhile, so the sizes are outdated too.
    if (view.remote_segment(bases[i]) == nullptr && !stat_segment_log(env.fs, place.dir, bases[i]))
      return bases[i];
    if (!expired) return fail(expired.error());
    // An alter since the plan explains the difference. Otherwise the plan was wrong.
    const auto limits = [](const LogConfig& c) {
      return std::tuple(c.retention_ms, c.retention_bytes, c.tier.local_ms, c.tier.local_bytes);
    };
    env.reporter.report(
        {limits(config) == limits(place.config) ? Level::kWarning : Level::kEvent,
         fmt::format("{0}: keeping the segment at offset {1}, which retention was about to delete: "
                     "it is within the topic's current {2}retention.ms and {2}retention.bytes",
                     place.name(), bases[i].value(), plan.local_copies ? "local." : "")});
    return bases[i];
  }
  return plan.start;
}

PartitionPlace with_edited_config(PartitionPlace place, void (*edit)(LogConfig&)) {
  edit(place.config);
  if (place.config_now)
    place.config_now = [read = place.config_now, edit] {
      auto config = read();
      if (config) edit(*config);
      return config;
    };
  return place;
}

}  // namespace spool
