#include "backend/directory/keep_up.h"

#include "store/gaps.h"
#include "tier/offload.h"
#include "tier/owner.h"

namespace spool {
namespace {

Result<KeptUp> apply_configs(const LogEnv& env, const TopicInfo& topic, const PartitionPlace& place,
                             CompactOptions options) {
  KeptUp out;
  // Of a broker's log, remove and compact only what the broker itself would.
  if (topic.ours) TRY(end_if_expired(env, place));
  options.end_segment = topic.ours && !options.when_due;
  TRY_ASSIGN(out.expired, expire(env, place));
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

Result<KeptUp> keep_up(Store& store, const TopicInfo& topic, PartitionId partition,
                       CompactOptions options) {
  const PartitionPlace place = upkeep_place(store, topic, partition);
  auto done = apply_configs(store.env(), topic, place, std::move(options));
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
