/// `spool topics compact`: upkeep by the topic's configs, now: the newest record of each key is
/// kept, and what is beyond the retention goes.

#include <algorithm>

#include <fmt/format.h>

#include "backend/directory/directory_admin.h"
#include "backend/directory/keep_up.h"
#include "backend/directory/local_server.h"
#include "cli/console.h"
#include "cli/progress.h"
#include "endpoint/if_exists.h"
#include "store/internal_topics.h"
#include "topics/topics_actions.h"
#include "topics/topics_partitions.h"
#include "topics/topics_plan.h"

namespace spool {

namespace {

Table empty_compaction_plan(const TopicsCall& call) {
  Table out{{"topic", "partition", "start_offset", "dirty_from", "dirty_to", "end_offset",
             "clean_bytes", "dirty_bytes", "dirty_percent"},
            {}};
  if (call.format == TableFormat::kText)
    out.columns = {"TOPIC",      "PARTITION",   "START-OFFSET", "DIRTY-FROM", "DIRTY-TO",
                   "END-OFFSET", "CLEAN-BYTES", "DIRTY-BYTES",  "DIRTY-%"};
  if (prints_json(call))
    for (const char* column : {"records", "bytes"})
      out.columns.emplace_back(column);
  return out;
}

/// Partitions of all topics, one after the other.
class Compactor {
 public:
  Compactor(const TopicsCall& call, Store& store)
      : call_(call), store_(store), progress_(call.args, true) {}

  int run(const std::vector<TopicInfo>& topics);

 private:
  [[nodiscard]] Result<void> take(const TopicInfo& topic);
  struct Totals {
    RecordCount records;
    std::int64_t bytes = 0;
  };
  /// Runs or predicts the upkeep, and reports it.
  [[nodiscard]] Result<Totals> keep_up(const TopicInfo& topic, PartitionId partition);
  [[nodiscard]] Result<void> add_plan(const TopicInfo& topic, PartitionId partition);
  [[nodiscard]] int print_plan() const;

  const TopicsCall& call_;
  Store& store_;
  Progress progress_;
  Table plan_ = empty_compaction_plan(call_);
};

Result<void> Compactor::add_plan(const TopicInfo& topic, PartitionId partition) {
  const auto totals = shows_counts(call_) ? keep_up(topic, partition) : Totals();
  if (!totals && totals.error().code == Errc::kCancelled) return fail(totals.error());
  if (!totals) console().report(unknown_count({topic.name, partition}, totals.error()));
  // JSON also lists a partition that loses records to retention alone.
  const bool deletes =
      prints_json(call_) && (!totals || totals->records.value > 0 || totals->bytes > 0);
  if (!topic.config.compacts() && !deletes) return {};
  const PartitionPlace place = upkeep_place(store_, topic, partition);
  std::vector<Cell> row{topic.name, std::int64_t{partition.value()}};
  if (topic.config.compacts()) {
    TRY_ASSIGN(const CompactPlan plan, plan_compaction(store_.env(), place, compact_rules(topic)));
    if (call_.args.has("if-due") && !plan.due(compact_rules(topic)) && !deletes) return {};
    row.insert(row.end(), {plan.log_start.value(), plan.dirty_from.value(), plan.upto.value(),
                           plan.log_end.value(), plan.clean_bytes, plan.dirty_bytes,
                           static_cast<std::int64_t>(plan.dirty_ratio() * 100)});
  } else {
    const auto view = view_partition(store_.env(), place);
    const Cell none = std::monostate();
    row.insert(row.end(), {view ? Cell(view->log_start.value()) : none, none, none,
                           view ? Cell(view->log_end.value()) : none, none, none, none});
  }
  plan_.rows.push_back(std::move(row));
  if (!prints_json(call_)) return {};
  plan_.rows.back().push_back(totals ? records_cell(totals->records) : Cell(std::monostate()));
  plan_.rows.back().push_back(totals ? Cell(totals->bytes) : Cell(std::monostate()));
  return {};
}

Result<Compactor::Totals> Compactor::keep_up(const TopicInfo& topic, PartitionId partition) {
  CompactOptions options;
  options.when_due = call_.args.has("if-due");
  const bool dry_run = call_.args.has("dry-run");
  if (!dry_run)
    options.progress = [this](std::int64_t done, std::int64_t total) {
      progress_.update(done, 0, {done, total});
    };
  const PartitionPlace place = store_.place(topic, partition);
  const Level level = dry_run ? Level::kEvent : Level::kRoutine;
  Totals totals;
  TrimResult plan;
  RetentionObserver observer;
  observer.planned = [&](const TrimResult& planned) -> Result<void> {
    plan = planned;
    if (!shows_counts(call_, level)) return {};
    TRY_ASSIGN(totals.records, count_records(store_.env(), place, plan.old_start, plan.new_start,
                                             count_effort(call_)));
    return {};
  };
  observer.applied = [&](const TrimResult& done) {
    totals = {records_deleted(totals.records, plan, done), done.bytes};
    report_deletion(call_, {topic.name, partition}, done, totals.records, level);
  };
  const auto upkeep = dry_run ? predict_upkeep : spool::keep_up;
  TRY_ASSIGN(const Compacted done, upkeep(store_, topic, partition, options, observer));
  progress_.clear();
  report_compaction(call_, {topic.name, partition}, done);
  if (!dry_run && topic.config.compacts())
    console().detail(fmt::format(
        "{}: {} records were removed; compacted {} segments of {} bytes into {} of {} bytes",
        place.name(), done.visible_removed, done.segments_before, done.bytes_before,
        done.segments_after, done.bytes_after));
  totals.records.value += done.visible_removed;
  totals.bytes += std::max<std::int64_t>(done.bytes_before - done.bytes_after, 0);
  return totals;
}

Result<void> Compactor::take(const TopicInfo& found) {
  if (found.name == kMetadataTopic) TRY(check_not_state(found.name));
  TRY(may_keep_up(found));
  TRY_ASSIGN(const auto partitions, chosen_partitions(call_, found));
  if (!found.config.compacts() && !call_.args.has("if-due"))
    console().routine(
        fmt::format("topic '{}' is not compacted: its cleanup.policy lacks 'compact', so only "
                    "retention applies",
                    found.name));
  if (retention_unknown(found))
    console().advice(
        fmt::format("topic '{}' has no retention.ms and the broker's default is unknown, so no "
                    "records expire by time",
                    found.name));
  if (call_.args.has("dry-run")) {
    for (const PartitionId p : partitions)
      TRY(add_plan(found, p));
    return {};
  }
  TRY_ASSIGN(const TopicInfo topic, prepare_upkeep(store_, found));
  Result<void> result;
  for (const PartitionId p : partitions) {
    auto done = keep_up(topic, p);
    progress_.clear();
    if (done) continue;
    const Errc code = done.error().code;
    if (code == Errc::kCancelled || code == Errc::kConflict || code == Errc::kServed)
      return fail(done.error());
    if (!result) (void)report_error(result.error());  // the one before; the last is the caller's
    result = fail(done.error());
  }
  return result;
}

int Compactor::print_plan() const {
  if (client::is_served(store_.env().fs, store_.root()).value_or(false))
    console().event("a broker owns the directory, so this plan can run only after it has stopped");
  return print_out(format_table(plan_, call_.format));
}

int Compactor::run(const std::vector<TopicInfo>& topics) {
  int result = status::kOk;
  for (const TopicInfo& topic : topics) {
    const auto done = take(topic);
    if (done) continue;
    if (done.error().code == Errc::kCancelled && pending_signal() != 0) return status::kFailure;
    const int now = report_topics_error(done.error());
    result = topics.size() > 1 && now != status::kUsage ? status::kFailure : now;
    if (done.error().code == Errc::kServed) break;  // it has all the others too
  }
  if (call_.args.has("dry-run")) return std::max(result, print_plan());
  return result;
}

}  // namespace

int topics_compact(const TopicsCall& call) {
  if (call.words.empty())
    return usage_error("topics", Error{Errc::kUsage, 0, "no topic to compact"});
  if (const auto checked = check_partitions_option(call); !checked)
    return usage_error("topics", checked.error());
  if (excuses_missing_directory(call.args, call.endpoint))
    return call.args.has("dry-run")
               ? print_out(format_table(empty_compaction_plan(call), call.format))
               : status::kOk;
  const Store::Options options = store_options(call.engine);
  const bool is_brokers_job = call.args.has("if-due") && !call.args.has("dry-run") &&
                              client::is_served(options.fs, call.engine.dir).value_or(false);
  const auto store = call.args.has("dry-run") || is_brokers_job
                         ? Store::open(options, call.engine.dir)
                         : Store::open_for_writing(options, call.engine.dir, false);
  if (!store) return report_open_error(store.error(), call.engine.dir);
  int missing = status::kOk;
  DirectoryAdmin admin(**store);
  const auto topics = choose_each(admin, call, missing);
  if (!topics) return report_topics_error(topics.error());
  if (is_brokers_job) console().routine("nothing to do: the broker compacts what is due");
  const int done = is_brokers_job ? status::kOk : Compactor(call, **store).run(*topics);
  if (pending_signal() != 0) die_of(pending_signal());
  if (missing == status::kOk) return done;
  return call.words.size() == 1 && topics->empty() ? missing : status::kFailure;
}

}  // namespace spool
