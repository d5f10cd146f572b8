#include "engine/backup/expiring_records.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "base/text_file.h"
#include "log/lookup.h"

namespace spool::backup {
namespace {

/// -1 if the topic's own config does not limit the age of records.
std::int64_t own_retention_ms(const TopicConfig& config) {
  return config.deletes() && config.is_set("retention.ms") ? config.retention_ms() : -1;
}

struct ExpiredRange {
  std::string partition;
  Offset from;
  Offset to;
};

/// The local offsets that are older than `limit_ms`, but not older than `earlier_limit_ms`. A log
/// that cannot be read has none: copying it reports the damage.
std::vector<ExpiredRange> expired_ranges(Store& store, const TopicInfo& topic,
                                         std::int64_t earlier_limit_ms, std::int64_t limit_ms) {
  if (!is_lowered(earlier_limit_ms, limit_ms)) return {};
  const std::int64_t now = store.env().clock.now().value();
  std::vector<ExpiredRange> out;
  for (const PartitionId partition : topic.partitions) {
    const PartitionPlace place = store.place(topic, partition);
    auto view = view_partition(store.env(), place);
    if (!view) continue;
    view->remote = nullptr;
    view->log_start = std::max(view->log_start, view->local_start);
    const auto first_kept = [&](std::int64_t ms) {
      if (ms < 0 || ms > now) return view->log_start;
      return offset_for_time(store.env(), place, *view, TimestampMs(now - ms))
          .value_or(view->log_start);
    };
    ExpiredRange range{place.name(), first_kept(earlier_limit_ms), first_kept(limit_ms)};
    if (range.from < range.to) out.push_back(std::move(range));
  }
  return out;
}

std::string describe_expired(const std::vector<ExpiredRange>& ranges) {
  const auto& [partition, from, to] = ranges.front();
  std::string out = fmt::format("offsets {} to {} of {}", from.value(), to.value() - 1, partition);
  if (const std::size_t more = ranges.size() - 1; more > 0)
    out += fmt::format(", and records of {} more partition{}", more, more == 1 ? "" : "s");
  return out;
}

std::string retention_command(const TopicInfo& topic, std::int64_t ms) {
  return spool_command(
      fmt::format("topics alter {} -c retention.ms={}", shell_word(topic.name), ms));
}

}  // namespace

std::optional<Diagnostic> lowered_retention_warning(Store& backup, const TopicInfo& saved,
                                                    const TopicInfo& topic,
                                                    const Snapshot& source) {
  const std::int64_t before = own_retention_ms(saved.config);
  const std::int64_t now = own_retention_ms(topic.config);
  const auto ranges = expired_ranges(backup, saved, before, now);
  if (ranges.empty()) return std::nullopt;
  const auto is_deleted = [&](const ExpiredRange& range) {
    const auto log = source.partitions.find(range.partition);
    return log != source.partitions.end() && !log->second.segments.empty() &&
           log->second.segments.begin()->first > range.from;
  };
  return Diagnostic{
      Level::kWarning,
      fmt::format("topic '{}' has a lowered retention.ms={}, so '{}' {} {}", topic.name, now,
                  backup.root(), std::ranges::any_of(ranges, is_deleted) ? "drops" : "will drop",
                  describe_expired(ranges)),
      {"to keep the records that the source still has, run: " + retention_command(topic, before)}};
}

std::optional<Diagnostic> expired_records_warning(Store& backup, const Manifest& manifest,
                                                  const TopicInfo& topic) {
  if (!topic.config_known || !topic.config.deletes()) return std::nullopt;
  const bool has_own = topic.config.is_set("retention.ms");
  std::int64_t ms = topic.config.retention_ms();
  if (const auto given = manifest.broker_defaults.find("log.retention.ms");
      !has_own && given != manifest.broker_defaults.end())
    (void)number(given->second, ms);
  const auto ranges = expired_ranges(backup, topic, -1, ms);
  if (ranges.empty()) return std::nullopt;
  return Diagnostic{
      Level::kWarning,
      fmt::format("topic '{}' has expired records: {}retention.ms={} will delete {}", topic.name,
                  has_own ? "" : "a broker with log.", ms, describe_expired(ranges)),
      {"to keep them, before any producer or broker starts, run: " + retention_command(topic, -1)}};
}

}  // namespace spool::backup
