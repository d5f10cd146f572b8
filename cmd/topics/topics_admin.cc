/// `spool topics create`, `alter` and `delete`.

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/deletion/broker_defaults.h"
#include "cli/config_values.h"
#include "cli/confirm.h"
#include "cli/console.h"
#include "endpoint/affected_stages.h"
#include "format/escapes.h"
#include "format/values.h"
#include "log/cluster_member.h"
#include "topics/reassignment.h"
#include "topics/topics_actions.h"
#include "topics/topics_retention.h"

namespace spool {
namespace {

/// A cluster validates configs itself: it may know other names and limits. For a directory they are
/// checked here, so that a usage error does not create it.
Result<TopicChange> read_change(const TopicsCall& call) {
  TopicChange change;
  change.erase = call.args.list("delete-config");
  for (const std::string& pair : call.args.list("config")) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos)
      return fail(Errc::kUsage,
                  fmt::format("a config must be NAME=VALUE, not {}", in_quotes(pair)));
    const std::string name = pair.substr(0, equals);
    TRY_ASSIGN(std::string value, plain_config_value(name, pair.substr(equals + 1)));
    if (!call.endpoint.cluster) TRY(validate_topic_config(name, value));
    if (std::ranges::count(change.erase, name) > 0)
      return fail(Errc::kUsage, fmt::format("config {} is both set and deleted", in_quotes(name)));

    std::erase_if(change.set, [&](const auto& earlier) { return earlier.first == name; });
    change.set.emplace_back(name, std::move(value));
  }
  if (const auto p = call.args.value("partitions")) {
    TRY_ASSIGN(const std::int64_t n, read_number("partitions", *p, 1, kPartitionsMax));
    change.partitions = static_cast<std::int32_t>(n);
    if (call.args.list("partitions").size() > 1)
      console().advice("-p (--partitions) is given more than once, and only the last value counts");
  }
  return change;
}

void advise_no_effect(const std::vector<std::string>& names, std::string_view where) {
  if (names.empty()) return;
  const bool one = names.size() == 1;
  console().advice(fmt::format("config{} '{}' {} no effect {}", one ? "" : "s",
                               fmt::join(names, "', '"), one ? "has" : "have", where));
}

void advise_unused_configs(const TopicsCall& call, const TopicChange& change) {
  std::vector<std::string> names;
  for (const auto& [name, value] : change.set)
    if (const auto* def = find_topic_config(name); def != nullptr && def->use == ConfigUse::kNone)
      names.push_back(name);
  advise_no_effect(names, call.endpoint.cluster ? "if the broker is spool" : "in spool");
}

void advise_if_not_tiered(const TopicChange& change, const TopicConfig& after) {
  if (after.uses_store()) return;
  std::vector<std::string> names;
  for (const auto& [name, value] : change.set)
    if (name.starts_with("local.retention.")) names.push_back(name);
  advise_no_effect(names, "without remote.storage.enable=true");
}

struct TopicContents {
  RecordCount records;
  std::int64_t bytes = 0;
  bool records_known = true;
  bool bytes_known = true;
};

/// Adds the topic's partitions to `sum`. A dry run reports each.
Result<void> add_contents(const TopicsCall& call, PlanSources& sources, const TopicInfo& topic,
                          TopicContents& sum) {
  for (const auto& [p, log] : sources.locate(topic)) {
    if (!log && log.error().code == Errc::kCancelled) return fail(log.error());
    if (!log) {
      console().report(unknown_count({topic.name, p}, log.error()));
      sum.records_known = sum.bytes_known = false;
      continue;
    }
    const auto [start, end] = log->range;
    TRY_ASSIGN(const RecordCount records, log->source->counter.count(topic, p, start, end));
    TrimResult all{start, end, end, 0, kUnknownBytes};
    if (Store* const store = log->source->backend.store())
      all = plan_trim(store->env(), store->place(topic, p), end, TrimBelowStart::kNothing)
                .value_or(all);
    sum.records += records;
    sum.bytes += all.bytes;
    sum.bytes_known = sum.bytes_known && all.bytes != kUnknownBytes;
    if (call.args.has("dry-run")) report_deletion(call, {topic.name, p}, all, records);
  }
  return {};
}

Result<std::string> delete_question(TopicsCall& call, const std::vector<TopicInfo>& topics) {
  PlanSources sources(call);
  std::string names;
  TopicContents sum;
  for (const TopicInfo& topic : topics) {
    names += fmt::format("{}'{}'", names.empty() ? "" : ", ", topic.name);
    TRY(add_contents(call, sources, topic, sum));
  }
  return fmt::format("delete {} {}, with {}{}{}?", topics.size() == 1 ? "topic" : "topics", names,
                     records_text(sum.records),
                     sum.records_known ? "" : " in the readable partitions",
                     sum.bytes_known ? fmt::format(", {} bytes", sum.bytes) : "");
}

Result<int> print_delete_plan(TopicsCall& call, std::vector<TopicInfo>& topics) {
  Table table{{"topic", "partitions", "topic_id"}, {}};
  if (topics.empty()) return call.print("", table);
  if (prints_json(call)) table.columns.emplace_back("records");
  if (call.format != TableFormat::kText) call.admin->load_ids_and_replicas(topics);
  PlanSources sources(call);
  std::string text;
  for (const TopicInfo& t : topics) {
    TopicContents contents;
    if (shows_counts(call)) TRY(add_contents(call, sources, t, contents));
    text += t.name + '\n';
    table.rows.push_back(
        {t.name, std::ssize(t.partitions), t.id ? Cell(t.id->text()) : Cell(std::monostate())});
    if (prints_json(call))
      table.rows.back().push_back(contents.records_known ? records_cell(contents.records)
                                                         : Cell(std::monostate()));
  }
  return call.print(text, table);
}

/// Adds the counts to the rows of a reassignment, and a row for each other partition with a loss.
void add_counts_to_moves(Table& moves, std::map<TopicPartition, RetentionChange::Loss> losses) {
  for (auto& row : moves.rows) {
    const TopicPartition at{std::get<std::string>(row[0]),
                            PartitionId(static_cast<std::int32_t>(std::get<std::int64_t>(row[1])))};
    losses[at].append_to(row);
    losses.erase(at);
  }
  for (const auto& [at, loss] : losses) {
    if (loss.is_none()) continue;
    moves.rows.push_back({at.topic, std::int64_t{at.partition.value()}});
    moves.rows.back().resize(moves.columns.size(), std::monostate());
    loss.append_to(moves.rows.back());
  }
}

bool is_node_directory(const EngineContext& engine) {
  const auto store = Store::open(store_options(engine), engine.dir);
  return store && is_cluster_node((*store)->env());
}

/// Checks -r before anything is altered. False if there is no cluster and nothing to do.
Result<bool> plan_resize(reassign::Reassignment& moves, const std::vector<TopicInfo>& topics,
                         const TopicChange& change) {
  if (!moves.goal().replication_factor) return false;
  TRY_ASSIGN(const bool clustered, moves.connect());
  if (!clustered && moves.goal().replication_factor == 1U) return false;
  if (!clustered) return fail(moves.needs_cluster());
  TRY(moves.select(topics));
  TRY(moves.plan_goal());
  TRY(moves.check_min_isr(change));
  return true;
}

/// Plans again, with the new partitions and without the topics that could not be altered.
Result<void> apply_resize(reassign::Reassignment& moves, const std::vector<TopicInfo>& altered) {
  TRY(moves.select(altered));
  TRY(moves.plan_goal());
  return moves.execute();
}

/// Plans the change of every topic before any is altered. A topic that rejects a harmful change is
/// reported and left out, so that the user does not confirm it in vain.
Result<std::vector<RetentionChange>> plan_changes(TopicsCall& call, PlanSources& sources,
                                                  const std::vector<TopicInfo>& topics,
                                                  const TopicChange& change) {
  std::vector<RetentionChange> plans;
  for (const TopicInfo& topic : topics) {
    RetentionChange plan(call, sources, topic);
    TRY(plan.plan(change));
    if (!plan.harm().empty())
      if (const auto valid = call.admin->alter_topic(topic, change, true); !valid) {
        call.failed(valid.error());
        continue;
      }
    plans.push_back(std::move(plan));
  }
  return plans;
}

/// False if the user declines. A change that harms no stored record needs no confirmation.
Result<bool> confirm_changes(const TopicsCall& call, std::vector<RetentionChange>& plans) {
  if (call.args.has("yes") || call.args.has("dry-run")) return true;
  std::vector<std::string> harms;
  for (RetentionChange& plan : plans)
    if (std::string harm = plan.harm(); !harm.empty()) {
      plan.report_changes();
      harms.push_back(std::move(harm));
    }
  if (harms.empty()) return true;
  const std::string all = fmt::format("{}", fmt::join(harms, " and "));
  TRY(may_ask(call.args, all));
  return confirmed(call.args, call.endpoint.place(), fmt::format("go ahead with {}?", all));
}

}  // namespace

Result<int> topics_create(TopicsCall& call) {
  if (call.words.empty()) return fail(Errc::kUsage, "no topic to create");
  TRY_ASSIGN(const TopicChange wanted, read_change(call));
  TopicConfig config;
  for (const auto& [name, value] : wanted.set)
    config.keep(name, value);
  advise_unused_configs(call, wanted);
  advise_if_not_tiered(wanted, config);
  const std::string factor = call.args.value("replication-factor").value_or("-1");
  if (!call.endpoint.cluster) {
    TRY(config.validate());
    if (factor != "1" && factor != "-1" && !is_node_directory(call.engine))
      return fail(Errc::kUsage, fmt::format("a directory holds one replica: {} must be 1, not {}",
                                            call.args.typed("replication-factor"), factor));
  }
  TRY_ASSIGN(const std::int64_t replicas, read_number("replication-factor", factor, -1, INT16_MAX));
  for (const std::string& name : call.words)
    TRY(check_topic_name(name));
  const bool dry_run = call.args.has("dry-run");
  const auto opened = call.open(dry_run ? Intent::kRead : Intent::kCreate);
  // Every name is free in a directory that does not exist yet.
  if (!opened && (!dry_run || opened.error().code != Errc::kNotFound)) return fail(opened.error());
  std::string created;
  PartitionDefault partition_default(console(), "--partitions");
  const auto outcomes =
      opened ? call.admin->create_topics(call.words, wanted.partitions.value_or(1),
                                         static_cast<std::int32_t>(replicas), config, dry_run)
             : std::vector<Result<void>>(call.words.size());
  for (std::size_t i = 0; const std::string& name : call.words) {
    const Result<void>& made = outcomes[i++];
    if (made) {
      created += name + '\n';
      if (!wanted.partitions && !dry_run) partition_default.note_created(*call.backend, name);
    } else if (made.error().code != Errc::kExists || !call.args.has("if-not-exists")) {
      call.failed(made.error());
    }
  }
  if (created.empty() && call.result == status::kUsage) return call.result;
  return std::max(call.status_after(0), dry_run ? print_out(created) : status::kOk);
}

Result<int> topics_alter(TopicsCall& call) {
  if (call.words.empty()) return fail(Errc::kUsage, "no topic to alter");
  TRY_ASSIGN(const TopicChange change, read_change(call));
  advise_unused_configs(call, change);
  reassign::Reassignment moves(call);
  TRY(moves.read_options());
  const bool alters = !change.set.empty() || !change.erase.empty() || change.partitions;
  if (!moves.goal().replication_factor) {
    if (call.args.has("throttle"))
      return fail(Errc::kUsage, "--throttle needs --replication-factor");
    if (!alters)
      return fail(Errc::kUsage, "nothing to alter",
                  {"use --config, --delete-config, --partitions or --replication-factor"});
  }
  TRY_ASSIGN(const auto topics, call.open_topics(Intent::kWrite));
  const bool dry_run = call.args.has("dry-run");
  std::vector<TopicInfo> altered;
  std::string text;
  Table table{{"topic", "partitions", "configs"}, {}};
  const bool with_counts = prints_json(call) && may_delete_records(change);
  if (!call.backend) return dry_run ? call.print(text, table) : status::kOk;
  TRY_ASSIGN(const bool resizes, plan_resize(moves, topics, change));
  PlanSources sources(call);
  std::map<TopicPartition, RetentionChange::Loss> losses;
  TRY_ASSIGN(auto plans, plan_changes(call, sources, topics, change));
  TRY_ASSIGN(const bool agreed, confirm_changes(call, plans));
  if (!agreed) {
    console().error("nothing was altered");
    return status::kFailure;
  }
  std::vector<TopicInfo> planned;
  for (const RetentionChange& retention : plans)
    planned.push_back(retention.topic());
  const auto outcomes = alters ? call.admin->alter_topics(planned, change, dry_run)
                               : std::vector<Result<TopicInfo>>(planned.begin(), planned.end());
  for (std::size_t i = 0; RetentionChange& retention : plans) {
    const TopicInfo& topic = retention.topic();
    const Result<TopicInfo>& after = outcomes[i++];
    if (!after) {
      retention.report_deleted();
      call.failed(after.error());
      continue;
    }
    retention.report();
    if (after->config_known) advise_if_not_tiered(change, after->config);
    altered.push_back(*after);
    table.rows.push_back({topic.name, std::ssize(after->partitions), config_text(*after)});
    if (with_counts) retention.total().append_to(table.rows.back());
    for (const auto& [p, loss] : retention.losses())
      losses[{topic.name, p}] = loss;
    text += fmt::format("TOPIC: {}  PARTITIONS: {}  CONFIGS: {}\n", topic.name,
                        after->partitions.size(), config_text(*after));
  }
  // A config that no topic accepts is a usage error, however many topics there are.
  if (text.empty() && !change.set.empty() && call.result == status::kUsage) return call.result;
  if (resizes) {
    text = (alters ? text : "") + moves.text();
    table = moves.table();
    if (with_counts) add_counts_to_moves(table, std::move(losses));
    if (!dry_run) TRY(apply_resize(moves, altered));
  }
  if (with_counts) table.columns.insert(table.columns.end(), {"records", "bytes", "records_later"});
  return std::max(call.status_after(topics.size()),
                  dry_run ? call.print(text, table) : status::kOk);
}

Result<int> topics_delete(TopicsCall& call) {
  if (call.words.empty()) return fail(Errc::kUsage, "no topic to delete");
  TRY(may_ask(call.args, "delete"));
  TRY_ASSIGN(const auto found, call.open_topics(Intent::kWrite));
  std::vector<TopicInfo> topics;
  for (const TopicInfo& topic : found) {
    if (is_internal_topic(topic.name) && !call.args.has("internal")) {
      call.failed(
          Error{Errc::kUsage, 0, fmt::format("topic '{}' is internal", topic.name)}.with_hint(
              "add --internal to confirm"));
    } else if (const auto allowed = call.admin->delete_topic(topic, true); !allowed) {
      call.failed(allowed.error());
    } else {
      topics.push_back(topic);
    }
  }
  if (call.backend) TRY(AffectedStages(*call.backend, *call.admin).report_deletion(topics));
  if (call.args.has("dry-run")) {
    TRY_ASSIGN(const int printed, print_delete_plan(call, topics));
    return std::max(printed, call.status_after(found.size()));
  }
  if (!topics.empty() && !call.args.has("yes")) {
    TRY_ASSIGN(const std::string question, delete_question(call, topics));
    if (!confirmed(call.args, call.endpoint.place(), question)) {
      console().error("nothing was deleted");
      return status::kFailure;
    }
  }
  if (!topics.empty())
    for (const Result<void>& done : call.admin->delete_topics(topics))
      if (!done && (done.error().code != Errc::kDeleted || !call.args.has("if-exists")))
        call.failed(done.error());
  return call.status_after(found.size());
}

}  // namespace spool
