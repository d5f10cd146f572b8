#include "backend/directory/keep_up.h"

#include "log/appender.h"
#include "log/cut_segment.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/retention_check.h"
#include "log/deletion/tiered_retention.h"
#include "store/gaps.h"
#include "tier/offload.h"
#include "tier/owner.h"

namespace spool {
namespace {

/// Producers start the runs with `when_due`, and routine retention scans no records.
RetentionReach reach_of(const CompactOptions& options) {
  return options.when_due ? RetentionReach::kCutBySize : RetentionReach::kCutBySizeAndAge;
}

/// Of a broker's log, compact only what the broker itself would.
bool rolls_first(const TopicInfo& topic, const CompactOptions& options) {
  return topic.ours && !options.when_due;
}

/// Each pass rewrites the log, so a run that the user asked for takes memory to save passes. The
/// runs that producers start stay small: many partitions can have one at the same time.
CompactRules rules_of_run(const TopicInfo& topic, const CompactOptions& options) {
  CompactRules rules = compact_rules(topic);
  if (!options.when_due) rules.map_bytes = std::size_t{128} << 20;
  return rules;
}

/// Rolls an idle segment for its upload, and deletes local copies by local.retention.*.
Result<void> expire_local_copies(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const bool tiered, has_remote_tier(env, place));
  if (!tiered) return {};
  // First, because on a full disk a segment cannot roll until older ones have made room.
  TRY(expire(env, without_retention(place)));
  return place.ours ? end_if_expired(env, place) : Result<void>();
}

Result<Compacted> apply_configs(const LogEnv& env, const TopicInfo& topic,
                                const PartitionPlace& place, CompactOptions options,
                                const RetentionObserver& observer) {
  Compacted out;
  options.end_segment = rolls_first(topic, options);
  TRY(apply_retention(env, place, reach_of(options), observer));
  if (topic.ours && topic.config.uses_store()) {
    TRY(tier::offload_partition(env, place, {.unless_queued = options.when_due}));
    TRY(leave_upkeep_failure(env, place, {}));
    TRY(tier::purge_deleted(env));
  }
  if (!topic.config.compacts()) return out;
  TRY_ASSIGN(out, compact(env, place, rules_of_run(topic, options), options));
  if (topic.ours && (out.passes > 0 || !options.when_due))
    TRY(leave_upkeep_failure(env, place, {}));
  return out;
}

}  // namespace

Result<void> apply_retention(const LogEnv& env, const PartitionPlace& place, RetentionReach reach,
                             const RetentionObserver& observer) {
  // Fails if a broker owns the directory.
  if (place.config.retention_ms >= 0 || place.config.retention_bytes >= 0) TRY(env.locks.begin());
  TRY_ASSIGN(const TrimResult plan, plan_retention(env, place, reach));
  if (observer.planned) TRY(observer.planned(plan));
  if (plan.new_start > plan.old_start || plan.bytes > 0) {
    TRY_ASSIGN(const Offset start, confirm_expiry(env, place, {.start = plan.new_start}));
    TRY_ASSIGN(const AppliedDeletion applied,
               apply_deletion(env, place, start, TrimBelowStart::kNothing));
    if (observer.applied) observer.applied(applied.done);
    if (applied.not_freed) return fail(*applied.not_freed);
  }
  return expire_local_copies(env, place);
}

Result<Compacted> predict_upkeep(Store& store, const TopicInfo& topic, PartitionId partition,
                                 CompactOptions options, const RetentionObserver& observer) {
  const PartitionPlace place = upkeep_place(store, topic, partition);
  options.end_segment = rolls_first(topic, options);
  TRY_ASSIGN(const TrimResult plan, plan_retention(store.env(), place, reach_of(options)));
  if (observer.planned) TRY(observer.planned(plan));
  if (observer.applied) observer.applied(plan);
  if (!topic.config.compacts()) return Compacted();
  return predict_compaction(store.env(), place, rules_of_run(topic, options), options,
                            plan.new_start);
}

Result<Compacted> keep_up(Store& store, const TopicInfo& topic, PartitionId partition,
                          CompactOptions options, const RetentionObserver& observer) {
  const PartitionPlace place = upkeep_place(store, topic, partition);
  auto done = apply_configs(store.env(), topic, place, std::move(options), observer);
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
