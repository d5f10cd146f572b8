#include "store/upkeep.h"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "io/atomic_file.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/retention_check.h"

namespace spool {

namespace {

constexpr std::string_view kUpkeepHead = "spool upkeep 1\n";
constexpr std::size_t kUpkeepBytesMax = 64 << 10;

}  // namespace

CompactRules compact_rules(const TopicInfo& topic) {
  const TopicConfig config = topic.config.own();
  CompactRules rules;
  rules.keeps_tombstones = config.keeps_tombstones();
  if (!rules.keeps_tombstones) rules.delete_retention_ms = config.delete_retention_ms();
  rules.min_lag_ms = config.min_compaction_lag_ms();
  rules.max_lag_ms = config.max_compaction_lag_ms();
  rules.min_dirty_ratio = config.min_cleanable_dirty_ratio();
  if (topic.ours) rules.producers = {.idempotent_max = SIZE_MAX, .keeps_resumable = true};
  return rules;
}

std::int64_t age_limit(const TopicConfig& config) {
  return config.deletes() ? config.retention_ms() : -1;
}

bool alter_applies_size(const TopicConfig& before, const TopicConfig& after) {
  return after.deletes() && after.retention_bytes() >= 0 &&
         after.retention_bytes() != before.retention_bytes();
}

PartitionPlace without_age_limit(PartitionPlace place) {
  return with_edited_config(std::move(place), [](LogConfig& c) { c.retention_ms = -1; });
}

bool retention_unknown(const TopicInfo& topic) {
  return !topic.ours && topic.config_known && topic.config.deletes() &&
         !topic.config.is_set("retention.ms");
}

PartitionPlace upkeep_place(Store& store, const TopicInfo& topic, PartitionId partition) {
  PartitionPlace place = store.place(topic, partition);
  if (const TopicConfig own = topic.config.own();
      !topic.ours && topic.config_known && own.deletes()) {
    place.config.retention_ms = own.retention_ms();
    place.config.retention_bytes = std::max<std::int64_t>(own.retention_bytes(), -1);
  }
  return place;
}

Result<void> may_keep_up(const TopicInfo& topic) {
  if (topic.config_known) return {};
  return fail(
      Errc::kConflict,
      fmt::format("cannot apply retention or compaction to topic '{}': its configs are unknown",
                  topic.name));
}

Result<void> leave_upkeep_failure(const LogEnv& env, const PartitionPlace& place,
                                  const std::string& sentence) {
  const std::string path = join_path(place.dir, kUpkeepFile);
  if (sentence.empty()) {
    const auto there = env.fs.stat(path);
    if (!there && there.error().code == Errc::kNotFound) return {};
  }
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  if (sentence.empty()) return unlink_if_there(env.fs, path);
  std::string text(kUpkeepHead);
  text += sentence.substr(0, kUpkeepBytesMax / 2);
  text += '\n';
  return replace_file(env.fs, path, with_checksum(std::move(text)), env.file_mode,
                      Durability::kNamed);
}

std::optional<std::string> upkeep_failure(Fs& fs, const std::string& dir) {
  const std::string path = join_path(dir, kUpkeepFile);
  const auto text = read_file(fs, path, kUpkeepBytesMax);
  if (!text) return std::nullopt;
  const auto body = version_1_body(*text, "upkeep", path);
  if (!body || !body->ends_with('\n')) return std::nullopt;
  std::string sentence(*body);
  sentence.pop_back();
  return sentence;
}

void report_upkeep_failure(const LogEnv& env, const PartitionPlace& place) {
  if (const auto why = upkeep_failure(env.fs, place.dir))
    env.reporter.warning(fmt::format("{}: the last {} failed: {}", place.name(),
                                     place.config.tier.enabled ? "offload" : "compaction", *why));
}

}  // namespace spool
