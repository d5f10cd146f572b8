#include "topics/topics_retention.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/deletion/broker_defaults.h"
#include "backend/deletion/local_start.h"
#include "base/human_time.h"
#include "base/shell_words.h"
#include "cli/console.h"
#include "log/deletion/expiry.h"
#include "store/upkeep.h"

namespace spool {
namespace {

void add_event(std::vector<Diagnostic>& to, std::string text, Hints hints = {}) {
  to.push_back({Level::kEvent, std::move(text), std::move(hints)});
}

bool names_config(const TopicChange& change, std::string_view name) {
  return std::ranges::count(change.erase, name) > 0 ||
         std::ranges::any_of(change.set, [&](const auto& pair) { return pair.first == name; });
}

std::string age_limit_text(std::int64_t ms) {
  if (ms < 0) return "unlimited";
  return ms < 60'000 && ms % 1000 != 0 ? fmt::format("{}ms", ms) : human_seconds(ms / 1000);
}

std::string size_limit_text(std::int64_t bytes) {
  return bytes < 0 ? "unlimited" : fmt::format("{} bytes", bytes);
}

const char* deletes_later(const TopicsCall& call) {
  return call.args.has("dry-run") ? "would then delete" : "will delete";
}

}  // namespace

Result<void> RetentionChange::plan(const TopicChange& change) {
  const bool asks = !call_.args.has("yes") && !call_.args.has("dry-run");
  const bool grows = change.partitions > std::ssize(stored_.partitions);
  if ((!may_delete_records(change) && !grows) || (!shows_counts(call_) && !asks)) return {};
  only_lifts_limits_ = only_lifts_limits(change);
  auto loaded = load_configs(change);
  if (!loaded && loaded.error().code == Errc::kCancelled) return loaded;
  if (grows && after_.config.compacts()) note_moved_keys();
  if (!may_delete_records(change)) return {};
  if (!loaded) {
    add_event(outlook_,
              fmt::format("cannot tell what the change deletes from topic '{}': {}", stored_.name,
                          loaded.error().summary()),
              loaded.error().hints);
    for (const PartitionId p : stored_.partitions)
      losses_[p] = {{.exact = false}, std::nullopt, {.exact = false}};
    return {};
  }
  effects_ = config_effects(before_, after_);
  describe_effects();
  if (effects_.any()) TRY(plan_partitions());
  explain_when(change);
  return {};
}

Result<void> RetentionChange::load_configs(const TopicChange& change) {
  TRY(call_.admin->load_config(stored_));
  if (!stored_.config_known) return fail(Errc::kDenied, "its configs cannot be read");
  before_ = after_ = stored_;
  for (const auto& [name, value] : change.set)
    after_.config.keep(name, value);
  for (const std::string& name : change.erase)
    after_.config.erase(name);
  TRY_ASSIGN(const auto defaults, broker_topic_defaults(*call_.backend, stored_.name));
  if (defaults)
    for (TopicInfo* topic : {&before_, &after_}) {
      topic->served = true;
      for (const auto& [name, value] : defaults->values())
        if (!topic->config.is_set(name)) topic->config.keep(name, value);
    }
  return {};
}

void RetentionChange::describe_effects() {
  const std::int64_t old_ms = age_limit(before_.config);
  const std::int64_t new_ms = age_limit(after_.config);
  if (effects_.shortens_age)
    add_event(changes_, fmt::format("topic '{}': this shortens retention.ms from {} to {}",
                                    stored_.name, age_limit_text(old_ms), age_limit_text(new_ms)));
  if (effects_.shortens_size)
    add_event(changes_, fmt::format("topic '{}': this shortens retention.bytes from {} to {}",
                                    stored_.name, size_limit_text(size_limit(before_)),
                                    size_limit_text(size_limit(after_))));
  if (effects_.starts_compacting)
    add_event(changes_,
              fmt::format("topic '{}': compaction keeps only the latest record of each key, and no "
                          "record without a key",
                          stored_.name));
}

void RetentionChange::note_moved_keys() {
  revives_keys_ = std::ranges::any_of(sources_.locate(before_), [](const auto& partition) {
    const Result<Log>& log = partition.second;
    return !log || log->range.start < log->range.end;
  });
  if (revives_keys_)
    add_event(
        changes_,
        fmt::format("topic '{}' is compacted: a key that moves to another partition keeps its "
                    "old record, which comes back if the key is deleted",
                    stored_.name));
}

Result<void> RetentionChange::plan_partitions() {
  const auto logs = sources_.locate(before_);
  const ClusterFacts facts = ask_cluster(logs);
  for (const auto& [p, log] : logs) {
    Result<void> planned = !log ? fail(log.error())
                           : log->source->backend.store() != nullptr
                               ? plan_in_directory(p, *log)
                               : plan_in_cluster(p, *log, facts);
    if (planned) continue;
    if (planned.error().code == Errc::kCancelled) return planned;
    outlook_.push_back(unknown_count({stored_.name, p}, planned.error()));
    Loss& loss = losses_[p];
    loss.later.exact = false;
    const bool counted = !immediate_.empty() && immediate_.back().partition == p;
    if (counted || (!effects_.applies_size && !effects_.drops_offloaded)) continue;
    loss.records.exact = false;
    loss.bytes.reset();
  }
  return {};
}

Result<void> RetentionChange::add_immediate(PartitionId partition, const Log& log,
                                            const TrimResult& range) {
  TRY_ASSIGN(const auto records,
             log.source->counter.count(before_, partition, range.old_start, range.new_start));
  immediate_.push_back({partition, range, records, log.bytes.value_or(0)});
  losses_[partition] = {records, range.bytes, {}};
  if (range.bytes == kUnknownBytes) losses_[partition].bytes.reset();
  return {};
}

Result<void> RetentionChange::add_expiry(PartitionId partition, const Log& log, LogRange range,
                                         const std::string& detail) {
  TRY_ASSIGN(const auto records,
             log.source->counter.count(before_, partition, range.start, range.end));
  if (records.value == 0) return {};
  losses_[partition].later += records;
  expires_ = true;
  add_event(outlook_, fmt::format("{}-{}: retention {} {} before offset {}{}", stored_.name,
                                  partition.value(), deletes_later(call_), records_text(records),
                                  range.end.value(), detail));
  return {};
}

void RetentionChange::add_compaction(PartitionId partition, const Compacted& compacted) {
  const auto add = [&](std::int64_t records, const std::string& text) {
    if (records == 0) return;
    losses_[partition].later.value += records;
    compacts_ = true;
    add_event(outlook_, fmt::format("{}-{}: compaction {} {}", stored_.name, partition.value(),
                                    deletes_later(call_), text));
  };
  add(compacted.visible_removed, records_text(compacted));
  if (effects_.purges_tombstones)
    add(compacted.new_tombstones, records_text(RecordCount{compacted.new_tombstones}) +
                                      " (tombstones) after delete.retention.ms");
}

Result<void> RetentionChange::plan_in_directory(PartitionId partition, const Log& log) {
  Store& store = *log.source->backend.store();
  const LogEnv& env = store.env();
  const PartitionPlace place = store.place(after_, partition);
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  TrimResult now{view.log_start, view.log_start, view.log_end};
  if (effects_.applies_size) {
    TRY_ASSIGN(now, plan_retention(env, without_age_limit(place), RetentionReach::kCutBySize));
  }
  if (effects_.drops_offloaded) {
    TRY_ASSIGN(TrimResult both, plan_trim(env, store.place(before_, partition), view.log_start,
                                          TrimBelowStart::kNothing));
    both.new_start = now.new_start;
    both.bytes += now.bytes;
    TRY(add_immediate(partition, log, both));
  } else if (effects_.applies_size) {
    TRY(add_immediate(partition, log, now));
  }
  if (!effects_.hastens_cleanup && now.bytes == 0) return {};
  TRY_ASSIGN(TrimResult all, plan_retention(env, place, RetentionReach::kCutBySizeAndAge));
  if (!after_.served) {
    TRY_ASSIGN(const Offset settled, start_after_cut(env, place, all.new_start));
    TRY_ASSIGN(all, plan_deletion(env, place, settled, TrimBelowStart::kNothing));
  }
  if (all.new_start > now.new_start) {
    TRY_ASSIGN(const TrimResult routine,
               plan_retention(env, place, RetentionReach::kWholeSegments));
    std::string detail =
        fmt::format(" and free {} bytes", std::max<std::int64_t>(all.bytes - now.bytes, 0));
    // A cut by size leaves other segments than the present ones.
    if (now.bytes == 0 && routine.new_start < all.new_start)
      detail += fmt::format("; those from offset {} share a segment with newer data",
                            routine.new_start.value());
    TRY(add_expiry(partition, log, {now.new_start, all.new_start}, detail));
  }
  if (!after_.config.compacts()) return {};
  TRY_ASSIGN(const Compacted compacted, predict_compaction(env, place, compact_rules(after_),
                                                           {.end_segment = true}, all.new_start));
  add_compaction(partition, compacted);
  return {};
}

RetentionChange::ClusterFacts RetentionChange::ask_cluster(const PerPartition<Log>& logs) {
  ClusterFacts out;
  Admin::Partitions partitions;
  for (const auto& [p, log] : logs)
    if (log && log->source->backend.store() == nullptr && log->range.start < log->range.end)
      partitions.push_back(p);
  if (partitions.empty() || !effects_.hastens_cleanup) return out;
  Admin& admin = logs.at(partitions.front())->source->admin;
  // These sizes leave out the remote tier.
  if (size_limit(after_) >= 0 && !after_.config.remote_storage()) out.sizes = admin.replica_sizes();
  const std::int64_t age = age_limit(after_.config);
  const TimestampMs now = SystemClock().now();
  if (age < 0 || age > now.value()) return out;
  out.unexpired = admin.offsets_for_time(stored_, partitions, now - age);
  if (!out.unexpired || !effects_.shortens_age) return out;
  std::vector<Admin::Probe> oldest_kept;
  for (const auto& [at, start] : *out.unexpired)
    if (const Offset end = logs.at(at.partition)->range.end; start < end)
      oldest_kept.push_back({&stored_, at.partition, {start, end}});
  admin.probe_first_records(oldest_kept);
  for (const Admin::Probe& probe : oldest_kept)
    if (probe.time && *probe.time && is_far_future(**probe.time, now))
      outlook_.push_back(future_timestamp_warning(stored_.name, probe.partition, probe.range.start,
                                                  **probe.time - now));
  return out;
}

Result<Offset> RetentionChange::cluster_start_by_size(PartitionId partition, const Log& log,
                                                      const ClusterFacts& facts) {
  const std::int64_t limit = size_limit(after_);
  const auto size = facts.sizes.find({stored_.name, partition});
  const bool sized = size != facts.sizes.end();
  if (limit < 0 || (sized && size->second <= limit)) return log.range.start;
  // spool's brokers make room for the active segment to grow, and for that may delete a small
  // segment of which a part is within the limit; see over_size().
  const std::int64_t growth =
      after_.config.remote_storage() ? 0 : segment_bytes_for(after_.config.segment_bytes(), limit);
  const std::int64_t room = growth + std::max<std::int64_t>(growth - limit / kSizeSlack, 0);
  auto start = log.source->counter.start_of_last_bytes(stored_, partition, limit - room);
  if (!start && sized)
    add_event(outlook_, fmt::format("{}-{}: retention {} about {} of its {} bytes", stored_.name,
                                    partition.value(), deletes_later(call_), size->second - limit,
                                    size->second));
  return start;
}

/// The protocol shows no segments, so this counts as if one ended at each limit.
Result<void> RetentionChange::plan_in_cluster(PartitionId partition, const Log& log,
                                              const ClusterFacts& facts) {
  const TopicPartition at{stored_.name, partition};
  Offset start = log.range.start;
  if (effects_.drops_offloaded && before_.config.remote_storage()) {
    TRY_ASSIGN(start, leader_local_start(log.source->backend, at));
    TRY(add_immediate(partition, log, {log.range.start, start, log.range.end, 0, kUnknownBytes}));
  }
  if (!effects_.hastens_cleanup || start >= log.range.end) return {};
  TRY(facts.unexpired);
  const auto by_size = cluster_start_by_size(partition, log, facts);
  Offset kept = std::max(start, by_size.value_or(start));
  if (facts.unexpired->contains(at)) kept = std::max(kept, facts.unexpired->at(at));
  TRY(add_expiry(partition, log, {start, kept}, ""));
  TRY(by_size);
  if (!after_.config.compacts()) return {};
  TRY_ASSIGN(const Compacted compacted,
             log.source->counter.count_obsolete(stored_, partition, kept, compact_rules(after_)));
  add_compaction(partition, compacted);
  return {};
}

void RetentionChange::explain_when(const TopicChange& change) {
  const bool expires = expires_ && (effects_.shortens_age || !effects_.applies_size);
  if (!expires && !compacts_ && !effects_.starts_compacting) return;
  std::string undo;
  for (const TopicConfigDef& def : topic_config_defs())
    if (const std::string_view name = def.name; names_config(change, name))
      undo += stored_.config.is_set(name)
                  ? " -c " + shell_word(fmt::format("{}={}", name, *stored_.config.text(name)))
                  : fmt::format(" --delete-config {}", name);
  std::string when = expires ? "by whole segments from the next append" : "after a segment rolls";
  const std::string topic = shell_word(stored_.name);
  const std::string condition = call_.args.has("dry-run") ? "after a real run, " : "";
  Hints hints{condition +
              "to undo it before then, run: " + spool_command("topics alter " + topic + undo)};
  if (!after_.served) {
    hints.push_back(condition + "to apply it in full at once, run: " +
                    spool_command("topics compact " + topic));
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
    if (!logs || !logs->at(partition) || !logs->at(partition)->range) continue;
    const PartitionDescription& log = *logs->at(partition);
    TrimResult done = plan;
    done.new_start = log.range->start;
    if (effects_.drops_offloaded && done.new_start <= plan.old_start) continue;
    // Appends and offloaded segments are not part of the difference in size.
    if (log.range->end == plan.log_end && !stored_.config.uses_store())
      done.bytes = log_bytes - log.bytes.value_or(0);
    report_deletion(call_, {stored_.name, partition}, done, records_deleted(records, plan, done));
  }
}

std::string RetentionChange::harm() const {
  const Loss loss = total();
  RecordCount records = loss.records;
  records += loss.later;
  const std::string topic = fmt::format("topic '{}'", stored_.name);
  std::string out;
  if (records.value > 0) {
    out = fmt::format("deleting {} of {}", records_text(records), topic);
  } else if (!records.exact && !only_lifts_limits_) {
    out = "possibly deleting records of " + topic;
  }
  if (revives_keys_)
    out +=
        fmt::format("{}adding partitions to the compacted {}", out.empty() ? "" : " and ", topic);
  return out;
}

void RetentionChange::report_changes() {
  for (const Diagnostic& diagnostic : std::exchange(changes_, {}))
    console().report(diagnostic);
}

void RetentionChange::report() {
  report_changes();
  // A broker may show the new log start offset only later.
  if (call_.args.has("dry-run") || effects_.drops_offloaded) {
    for (const Immediate& one : immediate_)
      report_deletion(call_, {stored_.name, one.partition}, one.range, one.records);
  } else {
    report_deleted();
  }
  for (const Diagnostic& diagnostic : outlook_)
    console().report(diagnostic);
}

RetentionChange::Loss RetentionChange::total() const {
  Loss sum;
  for (const auto& [p, loss] : losses_) {
    sum.records += loss.records;
    sum.later += loss.later;
    sum.bytes = sum.bytes && loss.bytes ? std::optional(*sum.bytes + *loss.bytes) : std::nullopt;
  }
  return sum;
}

void RetentionChange::Loss::append_to(std::vector<Cell>& row) const {
  row.insert(row.end(), {records_cell(records), cell_or_null(bytes), records_cell(later)});
}

}  // namespace spool
