#include "backend/deletion/config_effects.h"

#include <algorithm>
#include <array>

#include "store/upkeep.h"

namespace spool {
namespace {

constexpr auto kDeletingConfigs = std::to_array<std::string_view>(
    {"cleanup.policy", "delete.retention.ms", "index.interval.bytes", "local.retention.bytes",
     "local.retention.ms", "max.compaction.lag.ms", "message.timestamp.type",
     "min.cleanable.dirty.ratio", "min.compaction.lag.ms", "remote.log.delete.on.disable",
     "remote.storage.enable", "retention.bytes", "retention.ms", "segment.bytes",
     "segment.index.bytes", "segment.ms", "unclean.leader.election.enable"});

bool is_lower_limit(std::int64_t after, std::int64_t before) {
  return after >= 0 && (before < 0 || after < before);
}

/// Neither retention nor compaction touches the active segment.
bool rolls_sooner(const TopicConfig& was, const TopicConfig& now) {
  return now.roll_ms() < was.roll_ms() || now.segment_bytes() < was.segment_bytes() ||
         now.segment_index_bytes() < was.segment_index_bytes() ||
         now.index_interval_bytes() < was.index_interval_bytes() ||
         (now.log_append_time() && !was.log_append_time()) ||
         (now.remote_storage() &&
          (is_lower_limit(now.local_retention_ms(), was.local_retention_ms()) ||
           is_lower_limit(now.local_retention_bytes(), was.local_retention_bytes())));
}

bool compacts_sooner(const TopicConfig& was, const TopicConfig& now) {
  return !was.compacts() || now.min_compaction_lag_ms() < was.min_compaction_lag_ms() ||
         now.max_compaction_lag_ms() < was.max_compaction_lag_ms() ||
         now.min_cleanable_dirty_ratio() < was.min_cleanable_dirty_ratio() ||
         now.delete_retention_ms() < was.delete_retention_ms();
}

bool discards_offloaded(const TopicConfig& config) {
  return !config.remote_storage() && config.remote_delete_on_disable();
}

}  // namespace

bool may_delete_records(const TopicChange& change) {
  const auto deletes = [](std::string_view name) {
    return std::ranges::count(kDeletingConfigs, name) > 0;
  };
  return std::ranges::any_of(change.erase, deletes) ||
         std::ranges::any_of(change.set, [&](const auto& pair) { return deletes(pair.first); });
}

bool only_lifts_limits(TopicChange change) {
  std::erase_if(change.set, [](const auto& pair) {
    return pair.first.starts_with("retention.") && pair.second == "-1";
  });
  return !may_delete_records(change);
}

std::int64_t size_limit(const TopicInfo& topic) {
  return topic.config.deletes() ? topic.config.retention_bytes() : -1;
}

ConfigEffects config_effects(const TopicInfo& before, const TopicInfo& after) {
  const TopicConfig& was = before.config;
  const TopicConfig& now = after.config;
  const std::int64_t age = age_limit(now);
  const std::int64_t size = size_limit(after);
  ConfigEffects out;
  out.shortens_age = is_lower_limit(age, age_limit(was));
  out.shortens_size = is_lower_limit(size, size_limit(before));
  out.starts_compacting = now.compacts() && !was.compacts();
  out.purges_tombstones =
      now.delete_retention_ms() == 0 || now.delete_retention_ms() < was.delete_retention_ms();
  // The size rule leaves room for a segment to grow, except in a tiered topic.
  const bool changes_size_rule =
      now.segment_bytes() != was.segment_bytes() || now.remote_storage() != was.remote_storage();
  out.hastens_cleanup = out.shortens_age || out.shortens_size || (size >= 0 && changes_size_rule) ||
                        (now.compacts() && compacts_sooner(was, now)) ||
                        ((age >= 0 || size >= 0 || now.compacts()) && rolls_sooner(was, now));
  out.applies_size = !after.served && alter_applies_size(was, now);
  out.drops_offloaded = discards_offloaded(now) && !discards_offloaded(was);
  out.elects_uncleanly = now.unclean_leader_election() && !was.unclean_leader_election();
  return out;
}

}  // namespace spool
