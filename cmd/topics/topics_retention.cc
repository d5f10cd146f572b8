#include "topics/topics_retention.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "backend/deletion/broker_defaults.h"
#include "base/human_time.h"
#include "base/shell_words.h"
#include "cli/console.h"
#include "log/expiry.h"
#include "store/upkeep.h"

namespace spool {
namespace {

constexpr std::array<std::string_view, 3> kRetentionConfigs{"cleanup.policy", "retention.bytes",
                                                            "retention.ms"};

void add_event(std::vector<Diagnostic>& to, std::string text, Hints hints = {}) {
  to.push_back({Level::kEvent, std::move(text), std::move(hints)});
}

bool names_config(const TopicChange& change, std::string_view name) {
  return std::ranges::count(change.erase, name) > 0 ||
         std::ranges::any_of(change.set, [&](const auto& pair) { return pair.first == name; });
}

std::int64_t size_limit(const TopicInfo& topic) {
  return topic.config.deletes() ? topic.config.retention_bytes() : -1;
}

bool is_lower_limit(std::int64_t after, std::int64_t before) {
  return after >= 0 && (before < 0 || after < before);
}

std::string age_limit_text(std::int64_t ms) {
  if (ms < 0) return "unlimited";
  return ms < 60'000 && ms % 1000 != 0 ? fmt::format("{}ms", ms) : human_seconds(ms / 1000);
}

std::string size_limit_text(std::int64_t bytes) {
  return bytes < 0 ? "unlimited" : fmt::format("{} bytes", bytes);
}

}  // namespace

bool RetentionChange::affects_retention(const TopicChange& change) {
  return std::ranges::any_of(kRetentionConfigs,
                             [&](std::string_view name) { return names_config(change, name); });
}

Result<void> RetentionChange::plan(const TopicChange& change) {
  if (!affects_retention(change) || !shows_counts(call_)) return {};
  auto made = make_plan(change);
  complete_ = made.has_value();
  if (made || made.error().code == Errc::kCancelled) return made;
  add_event(outlook_,
            fmt::format("cannot tell what the change deletes from topic '{}': {}", stored_.name,
                        made.error().summary()),
            made.error().hints);
  return {};
}

Result<void> RetentionChange::make_plan(const TopicChange& change) {
  TRY(call_.admin->load_config(stored_));
  if (!stored_.config_known) return fail(Errc::kDenied, "its configs cannot be read");
  before_ = after_ = stored_;
  for (const auto& [name, value] : change.set)
    after_.config.keep(name, value);
  for (const std::string& name : change.erase)
    after_.config.erase(name);
  TRY_ASSIGN(const auto defaults, broker_retention_defaults(*call_.backend, stored_.name));
  if (defaults)
    for (TopicInfo* topic : {&before_, &after_}) {
      topic->served = true;
      for (const auto& [name, value] : defaults->values())
        if (!topic->config.is_set(name)) topic->config.keep(name, value);
    }
  compare_limits();
  if (call_.endpoint.cluster) {
    TRY(plan_in_cluster());
  } else {
    for (const PartitionId p : stored_.partitions)
      TRY(plan_in_directory(p));
  }
  explain_when(change);
  return {};
}

void RetentionChange::compare_limits() {
  const std::int64_t old_ms = age_limit(before_.config, before_.served);
  const std::int64_t new_ms = age_limit(after_.config, after_.served);
  shortens_age_ = is_lower_limit(new_ms, old_ms);
  shortens_size_ = is_lower_limit(size_limit(after_), size_limit(before_));
  starts_compacting_ = after_.config.compacts() && !before_.config.compacts();
  applies_size_ = !after_.served && alter_applies_size(before_.config, after_.config);
  if (shortens_age_)
    add_event(changes_, fmt::format("topic '{}': this shortens retention.ms from {} to {}",
                                    stored_.name, age_limit_text(old_ms), age_limit_text(new_ms)));
  if (shortens_size_)
    add_event(changes_, fmt::format("topic '{}': this shortens retention.bytes from {} to {}",
                                    stored_.name, size_limit_text(size_limit(before_)),
                                    size_limit_text(size_limit(after_))));
  if (starts_compacting_)
    add_event(changes_,
              fmt::format("topic '{}': compaction keeps only the latest record of each key, and no "
                          "record without a key",
                          stored_.name));
  if (lacks_age_limit(after_) && !lacks_age_limit(before_))
    changes_.push_back(no_age_limit_warning(stored_.name));
}

Result<void> RetentionChange::plan_in_directory(PartitionId partition) {
  if (!applies_size_ && !shortens_age_ && !shortens_size_ && !starts_compacting_) return {};
  Store& store = *call_.backend->store();
  const LogEnv& env = store.env();
  const PartitionPlace place = store.place(after_, partition);
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  TrimResult now{view.log_start, view.log_start, view.log_end};
  if (applies_size_) {
    TRY_ASSIGN(now, plan_retention(env, without_age_limit(place), RetentionReach::kCutBySize));
    TRY_ASSIGN(const auto records, count_records(env, place, now.old_start, now.new_start));
    immediate_.push_back({partition, now, records, partition_bytes(env, place, view)});
  }
  if (applies_size_ && !shortens_age_ && !starts_compacting_) return {};
  TRY_ASSIGN(const TrimResult all, plan_retention(env, place, RetentionReach::kCutBySizeAndAge));
  TRY_ASSIGN(const auto records, count_records(env, place, now.new_start, all.new_start));
  later_ += records;
  if (records.value > 0) {
    TRY_ASSIGN(const TrimResult routine,
               plan_retention(env, place, RetentionReach::kWholeSegments));
    std::string text =
        fmt::format("{}: retention will delete {} before offset {} and free {} bytes", place.name(),
                    records_text(records), all.new_start.value(),
                    std::max<std::int64_t>(all.bytes - now.bytes, 0));
    // A cut by size leaves other segments than the present ones.
    if (now.bytes == 0 && routine.new_start < all.new_start)
      text += fmt::format("; those from offset {} share a segment with newer data",
                          routine.new_start.value());
    add_event(outlook_, std::move(text));
  }
  if (!starts_compacting_) return {};
  TRY_ASSIGN(const Compacted compacted, predict_compaction(env, place, compact_rules(after_),
                                                           {.end_segment = true}, all.new_start));
  later_.value += compacted.visible_removed;
  if (compacted.visible_removed > 0)
    add_event(outlook_,
              fmt::format("{}: compaction will delete {}", place.name(), records_text(compacted)));
  return {};
}

/// The protocol shows neither segments nor the position of a record in its file.
Result<void> RetentionChange::plan_in_cluster() {
  Admin& admin = *call_.admin;
  if (shortens_size_ || starts_compacting_) later_.exact = false;
  if (shortens_size_)
    for (const auto& [at, bytes] : admin.replica_sizes())
      if (at.topic == stored_.name && bytes > size_limit(after_))
        add_event(outlook_,
                  fmt::format("{}-{}: retention will delete about {} of its {} bytes", at.topic,
                              at.partition.value(), bytes - size_limit(after_), bytes));
  if (!shortens_age_) return {};
  const TimestampMs now = SystemClock().now();
  TRY_ASSIGN(const auto logs, admin.log_ranges(stored_, stored_.partitions));
  for (const auto& [p, log] : logs)
    TRY(log);
  TRY_ASSIGN(const auto starts, admin.offsets_for_time(stored_, stored_.partitions,
                                                       now - after_.config.retention_ms()));
  std::vector<Admin::Probe> oldest_kept;
  for (const auto& [at, start] : starts) {
    const LogRange& log = *logs.at(at.partition);
    if (start < log.end) oldest_kept.push_back({&stored_, at.partition, {start, log.end}});
    TRY_ASSIGN(const auto records, counter_.count(stored_, at.partition, log.start, start));
    later_ += records;
    if (records.value > 0)
      add_event(outlook_, fmt::format("{}-{}: retention will delete {} before offset {}", at.topic,
                                      at.partition.value(), records_text(records), start.value()));
  }
  admin.probe_first_records(oldest_kept);
  for (const Admin::Probe& probe : oldest_kept)
    if (probe.time && *probe.time && is_far_future(**probe.time, now))
      outlook_.push_back(future_timestamp_warning(stored_.name, probe.partition, probe.range.start,
                                                  **probe.time - now));
  return {};
}

void RetentionChange::explain_when(const TopicChange& change) {
  const bool expires = shortens_age_ || (shortens_size_ && !applies_size_);
  if (!expires && !starts_compacting_) return;
  std::string undo;
  for (const std::string_view name : kRetentionConfigs)
    if (names_config(change, name))
      undo += stored_.config.is_set(name)
                  ? " -c " + shell_word(fmt::format("{}={}", name, *stored_.config.text(name)))
                  : fmt::format(" --delete-config {}", name);
  std::string when = expires ? "by whole segments from the next append" : "after a segment rolls";
  const std::string topic = shell_word(stored_.name);
  Hints hints{"to undo it before then, run: " + spool_command("topics alter " + topic + undo)};
  if (!after_.served) {
    hints.push_back("to apply it in full now, run: " + spool_command("topics compact " + topic));
  } else {
    when = expires ? when + " or the broker's next retention check"
                   : "when the broker's log cleaner next runs";
  }
  add_event(outlook_,
            fmt::format("topic '{}': {} applies {}", stored_.name,
                        expires ? "retention" : "compaction", when),
            std::move(hints));
}

void RetentionChange::report_deleted() const {
  if (call_.args.has("dry-run")) return;
  for (const auto& [partition, plan, records, log_bytes] : immediate_) {
    const auto logs = call_.admin->describe_partitions(stored_, {partition}, true);
    if (!logs || !logs->at(partition)) continue;
    const PartitionDescription& log = *logs->at(partition);
    TrimResult done = plan;
    done.new_start = log.range->start;
    // Appends and offloaded segments are not part of the difference in size.
    if (log.range->end == plan.log_end && !stored_.config.uses_store())
      done.bytes = log_bytes - log.bytes.value_or(0);
    report_deletion(call_, {stored_.name, partition}, done, records_deleted(records, plan, done));
  }
}

void RetentionChange::report() const {
  for (const Diagnostic& diagnostic : changes_)
    console().report(diagnostic);
  if (call_.args.has("dry-run"))
    for (const Immediate& one : immediate_)
      report_deletion(call_, {stored_.name, one.partition}, one.range, one.records);
  report_deleted();
  for (const Diagnostic& diagnostic : outlook_)
    console().report(diagnostic);
}

std::vector<Cell> RetentionChange::cells() const {
  if (!complete_) return {std::monostate(), std::monostate(), std::monostate()};
  RecordCount records;
  std::int64_t bytes = 0;
  for (const Immediate& one : immediate_) {
    records += one.records;
    bytes += one.range.bytes;
  }
  return {records_cell(records), bytes, records_cell(later_)};
}

}  // namespace spool
