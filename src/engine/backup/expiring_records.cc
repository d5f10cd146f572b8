#include "engine/backup/expiring_records.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/deletion/config_effects.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "group/offset_store.h"
#include "log/checkpoint.h"
#include "log/deletion/deletion.h"
#include "log/lookup.h"
#include "log/record_stream.h"
#include "store/upkeep.h"

namespace spool::backup {
namespace {

struct ExpiredRange {
  std::string partition;
  Offset from;
  Offset to;
};

Offset cleaner_checkpoint(const LogEnv& env, const PartitionPlace& place) {
  return checkpoint_offset(env, kCleanerCheckpoint, place)
      .value_or(std::nullopt)
      .value_or(Offset(0));
}

/// The records of a partition that the backup itself has. A log that cannot be read has none:
/// copying it reports the damage.
class SavedRecords {
 public:
  SavedRecords(Store& backup, const TopicInfo& topic, PartitionId partition)
      : env_(backup.env()),
        place_(backup.place(topic, partition)),
        view_(view_partition(env_, place_).value_or(PartitionView())) {
    view_.remote = nullptr;
    view_.log_start = std::max(view_.log_start, view_.local_start);
  }

  /// The first offset that is within an age limit, which is -1 for none.
  [[nodiscard]] Offset first_kept(std::int64_t ms) const {
    const std::int64_t now = env_.clock.now().value();
    if (ms < 0 || ms > now) return view_.log_start;
    return offset_for_time(env_, place_, view_, TimestampMs(now - ms)).value_or(view_.log_start);
  }
  /// Whether a consumer would get a record from `offset` on. Markers and aborted records take up
  /// offsets too.
  [[nodiscard]] bool has_record_from(Offset offset) const {
    if (std::max(offset, view_.log_start) >= view_.log_end) return false;
    RecordStream records(env_, place_, std::max(offset, view_.log_start), {});
    return records.next().value_or(RecordStream::Step::kRecord) == RecordStream::Step::kRecord;
  }
  [[nodiscard]] Offset compacted_to() const {
    return std::max(view_.log_start, cleaner_checkpoint(env_, place_));
  }
  [[nodiscard]] std::int64_t bytes() const { return partition_bytes(env_, place_, view_); }
  [[nodiscard]] ExpiredRange range(Offset from, Offset to) const {
    return {place_.name(), from, std::min(to, view_.log_end)};
  }

 private:
  const LogEnv& env_;
  PartitionPlace place_;
  PartitionView view_;
};

std::string describe_expired(const std::vector<ExpiredRange>& ranges) {
  const auto& [partition, from, to] = ranges.front();
  std::string out = fmt::format("offsets {} to {} of {}", from.value(), to.value() - 1, partition);
  if (const std::size_t more = ranges.size() - 1; more > 0)
    out += fmt::format(", and records of {} more partition{}", more, more == 1 ? "" : "s");
  return out;
}

/// A node's own value takes precedence over that for all nodes, and follows it in the file.
std::optional<std::string_view> dynamic_config(const SmallFiles& files, std::string_view name) {
  std::optional<std::string_view> out;
  if (!files.contains(kConfigsFile)) return out;
  for (std::string_view text = files.at(kConfigsFile); !text.empty();) {
    std::string_view line = next_line(text);
    (void)take_field(line);
    if (take_field(line) == name) out = line;
  }
  return out;
}

std::int64_t bytes_in_both_tiers(const LogEnv& env, const PartitionPlace& place,
                                 const PartitionView& view) {
  return partition_bytes(env, place, view) + (view.remote ? view.remote->bytes() : 0);
}

/// Steady retention leaves a log near its limit.
bool is_near_size_limit(const TopicInfo& topic, std::int64_t bytes) {
  return size_limit(topic) >= 0 && bytes >= size_limit(topic) / 2;
}

/// The offset up to which some group has read the partition.
Offset furthest_read(const std::map<std::string, GroupRecord>& groups, const TopicPartition& at) {
  Offset out(0);
  for (const auto& [name, group] : groups)
    if (const auto committed = group.offsets.find(at); committed != group.offsets.end())
      out = std::max(out, committed->second.offset);
  return out;
}

/// Where the source's log starts once its size limit has applied, unless that start has another
/// cause, such as a trim.
Offset start_by_size(const LimitComparison& c, const PartitionPlace& place,
                     const PartitionView& view, const SavedRecords& copy, bool lowered) {
  const LogEnv& env = c.source.env();
  const std::int64_t bytes = bytes_in_both_tiers(env, place, view);
  if (lowered && bytes + copy.bytes() > size_limit(c.topic)) {
    const auto plan = plan_retention(env, without_age_limit(place), RetentionReach::kCutBySize);
    return plan ? plan->new_start : view.log_start;
  }
  return c.was_kept && !is_near_size_limit(c.saved, bytes) ? view.log_start : Offset(0);
}

}  // namespace

TopicInfo with_broker_limits(TopicInfo topic, const Manifest& manifest, const SmallFiles& files) {
  for (const char* name : {"cleanup.policy", "retention.bytes", "retention.ms"}) {
    if (topic.config.is_set(name)) continue;
    const std::string config(find_topic_config(name)->broker_name);
    if (const auto dynamic = dynamic_config(files, config)) {
      topic.config.keep(name, *dynamic);
    } else if (manifest.broker_defaults.contains(config)) {
      topic.config.keep(name, manifest.broker_defaults.at(config));
    }
  }
  return topic;
}

std::optional<LoweredLimit> find_lowered_limit(const LimitComparison& topics) {
  const auto& [backup, saved, source, topic, was_kept] = topics;
  const ConfigEffects lowered = config_effects(saved, topic);
  if (!lowered.shortens_age && !lowered.shortens_size && !was_kept) return std::nullopt;
  std::vector<ExpiredRange> ranges;
  bool deleted = false;
  for (const PartitionId partition : saved.partitions) {
    const SavedRecords copy(backup, saved, partition);
    const PartitionPlace place = source.place(topic, partition);
    const PartitionView view = view_partition(source.env(), place).value_or(PartitionView());
    Offset start = start_by_size(topics, place, view, copy, lowered.shortens_size);
    if (lowered.shortens_age) start = std::max(start, copy.first_kept(age_limit(topic.config)));
    ExpiredRange range = copy.range(copy.first_kept(age_limit(saved.config)), start);
    if (range.from >= range.to) continue;
    deleted = deleted || view.log_start > range.from;
    ranges.push_back(std::move(range));
  }
  if (ranges.empty()) return std::nullopt;
  std::string limits;
  std::string undo = "topics alter " + shell_word(topic.name);
  const auto add = [&](const char* name, std::int64_t before, std::int64_t now) {
    limits += fmt::format("{}{}={}", limits.empty() ? "" : " and ", name, now);
    undo += fmt::format(" -c {}={}", name, before);
  };
  if (lowered.shortens_age) add("retention.ms", age_limit(saved.config), age_limit(topic.config));
  if (lowered.shortens_size) add("retention.bytes", size_limit(saved), size_limit(topic));
  const std::string offsets = describe_expired(ranges);
  return LoweredLimit{limits.empty()
                          ? "has lost " + offsets + " in the source"
                          : fmt::format("has a lowered {}, which deletes {}", limits, offsets),
                      deleted ? "" : "to keep the records, run: " + spool_command(undo)};
}

std::optional<LoweredLimit> find_new_compaction(const LimitComparison& topics) {
  const auto& [backup, saved, source, topic, was_kept] = topics;
  if (!saved.config_known || saved.config.compacts()) return std::nullopt;
  // Restoring the policy does not bring back what compaction has deleted.
  const bool may_have_compacted = !topic.dense && (was_kept || saved.dense);
  if (!topic.config.compacts() && !may_have_compacted) return std::nullopt;
  std::vector<ExpiredRange> ranges;
  bool deleted = false;
  for (const PartitionId partition : saved.partitions) {
    const SavedRecords copy(backup, saved, partition);
    if (!copy.has_record_from(Offset(0))) continue;
    ranges.push_back(copy.range(copy.first_kept(-1), kOffsetMax));
    deleted = deleted || cleaner_checkpoint(source.env(), source.place(topic, partition)) >
                             copy.compacted_to();
  }
  if (ranges.empty() || (!topic.config.compacts() && !deleted)) return std::nullopt;
  const std::string undo = fmt::format(
      "topics alter {} -c {}", shell_word(topic.name),
      shell_word(fmt::format("cleanup.policy={}", *saved.config.text("cleanup.policy"))));
  return LoweredLimit{
      fmt::format("{} compacted, which keeps only the latest record of each key in {}",
                  topic.config.compacts() ? "is now" : "was", describe_expired(ranges)),
      deleted ? "" : "to keep the records, run: " + spool_command(undo)};
}

std::optional<LoweredLimit> find_total_trim(const LimitComparison& topics) {
  const auto& [backup, saved, source, topic, was_kept] = topics;
  if (is_internal_topic(topic.name)) return std::nullopt;
  std::vector<ExpiredRange> ranges;
  std::optional<std::map<std::string, GroupRecord>> groups;
  for (const PartitionId partition : saved.partitions) {
    const SavedRecords copy(backup, saved, partition);
    const PartitionPlace place = source.place(topic, partition);
    const PartitionView view = view_partition(source.env(), place).value_or(PartitionView());
    if (copy.has_record_from(view.log_start)) return std::nullopt;
    if (!copy.has_record_from(Offset(0)) ||
        is_near_size_limit(topic, bytes_in_both_tiers(source.env(), place, view)))
      continue;
    // Offsets that cannot be read do not show that a record was consumed.
    if (!groups)
      groups = OffsetStore(source).groups().value_or(std::map<std::string, GroupRecord>());
    const Offset from = std::max(copy.first_kept(age_limit(topic.config)),
                                 furthest_read(*groups, {topic.name, partition}));
    if (copy.has_record_from(from)) ranges.push_back(copy.range(from, view.log_start));
  }
  if (ranges.empty()) return std::nullopt;
  return LoweredLimit{
      "was trimmed in the source, although no group has read " + describe_expired(ranges), ""};
}

std::optional<Diagnostic> expired_records_warning(Store& backup, const Manifest& manifest,
                                                  const SmallFiles& files, const TopicInfo& topic) {
  const std::int64_t ms = age_limit(with_broker_limits(topic, manifest, files).config);
  if (!topic.config_known || ms < 0) return std::nullopt;
  std::vector<ExpiredRange> ranges;
  for (const PartitionId partition : topic.partitions) {
    const SavedRecords copy(backup, topic, partition);
    ExpiredRange range = copy.range(copy.first_kept(-1), copy.first_kept(ms));
    if (range.from < range.to) ranges.push_back(std::move(range));
  }
  if (ranges.empty()) return std::nullopt;
  return Diagnostic{
      Level::kWarning,
      fmt::format("topic '{}' has expired records: {}retention.ms={} will delete {}", topic.name,
                  topic.config.is_set("retention.ms") ? "" : "a broker with log.", ms,
                  describe_expired(ranges)),
      {"to keep them, before any producer or broker starts, run: " +
       spool_command(fmt::format("topics alter {} -c retention.ms=-1", shell_word(topic.name)))}};
}

}  // namespace spool::backup
