#include "backend/directory/keep_up.h"

#include "log/appender.h"
#include "log/cap_size.h"
#include "log/remove_segments.h"
#include "store/gaps.h"
#include "tier/offload.h"
#include "tier/owner.h"

namespace spool {
namespace {

Result<KeptUp> apply_configs(const LogEnv& env, const TopicInfo& topic, const PartitionPlace& place,
                             CompactOptions options) {
  KeptUp out;
  // Of a broker's log, remove and compact only what the broker itself would.
  options.end_segment = topic.ours && !options.when_due;
  TRY_ASSIGN(out.expired, apply_retention(env, place));
  if (topic.ours && topic.config.uses_store()) {
    TRY(tier::offload_partition(env, place, {.unless_queued = options.when_due}));
    TRY(leave_upkeep_failure(env, place, {}));
    TRY(tier::purge_deleted(env));
  }
  if (!topic.config.compacts()) return out;
  TRY_ASSIGN(out.compacted, compact(env, place, compact_rules(topic), options));
  if (topic.ours && (out.compacted.passes > 0 || !options.when_due))
    TRY(leave_upkeep_failure(env, place, {}));
  return out;
}

}  // namespace

Result<Expired> apply_retention(const LogEnv& env, const PartitionPlace& place) {
  // On a full disk a segment cannot end until older ones have made room.
  const auto ended = place.ours ? end_if_expired(env, place) : Result<void>();
  if (!ended && ended.error().code != Errc::kNoSpace) return fail(ended.error());
  TRY_ASSIGN(const Expired whole, expire(env, place));
  TRY_ASSIGN(const Expired cut, cap_size(env, place));
  if (!ended && whole.segments + cut.segments == 0) return fail(ended.error());
  if (!ended) return apply_retention(env, place);
  return Expired{whole.segments + cut.segments, whole.bytes + cut.bytes};
}

Result<KeptUp> keep_up(Store& store, const TopicInfo& topic, PartitionId partition,
                       CompactOptions options) {
  const PartitionPlace place = upkeep_place(store, topic, partition);
  auto done = apply_configs(store.env(), topic, place, std::move(options));
  if (done || done.error().code != Errc::kCancelled)
    (void)unlink_if_there(store.env().fs, join_path(place.dir, kUpkeepDueFile));
  if (done || !topic.ours) return done;
  const Errc code = done.error().code;
  if (code != Errc::kCancelled && code != Errc::kConflict && code != Errc::kServed &&
      code != Errc::kDeleted)
    (void)leave_upkeep_failure(store.env(), place, done.error().message());
  return done;
}

Result<TopicInfo> prepare_upkeep(Store& store, const TopicInfo& topic) {
  return topic.ours && topic.config.compacts() ? allow_gaps(store, topic) : topic;
}

}  // namespace spool
