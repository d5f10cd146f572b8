/// `spool topics` on a cluster.

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "cli/cluster.h"
#include "cli/confirm.h"
#include "consume/cluster_lanes.h"
#include "format/escapes.h"
#include "groups/cluster_ends.h"
#include "produce/produce_options.h"
#include "remote/admin.h"
#include "remote/alter_configs.h"
#include "remote/open_transactions.h"
#include "topics/topics_actions.h"
#include "topics/topics_partitions.h"

namespace spool {

namespace {

struct ClusterTopics {
  const TopicsCall& call;
  const ClusterCommon& cluster;
  remote::Client& client;
  remote::Admin admin;

  [[nodiscard]] bool text() const { return call.format == TableFormat::kText; }
  [[nodiscard]] TopicsAt at() const {
    return {[this](const std::string& name) -> Result<TopicInfo> {
              TRY_ASSIGN(const remote::Metadata metadata, client.metadata(name));
              return topic_info(metadata.topics.front());
            },
            [this]() -> Result<std::vector<TopicInfo>> {
              TRY_ASSIGN(const remote::Metadata metadata, client.metadata(std::nullopt));
              std::vector<TopicInfo> out;
              for (const remote::TopicMeta& t : metadata.topics)
                out.push_back(topic_info(t));
              return out;
            }};
  }
};

/// What a cluster says of a config or a name is about what was typed.
Error as_usage(Error error) {
  if (error.code == Errc::kInvalid) error.code = Errc::kUsage;
  return error;
}

/// "NAME=VALUE,NAME=VALUE" of what is set for a topic, or would be after a change; nullopt where
/// that may not be seen.
Result<std::optional<std::string>> configs_of(ClusterTopics& t, const std::string& topic,
                                              const TopicChange& change) {
  auto configs = t.admin.topic_configs(topic);
  if (!configs && configs.error().code == Errc::kDenied) return std::optional<std::string>();
  if (!configs) return fail(configs.error());
  for (const auto& [name, value] : change.set)
    (*configs)[name] = {value, true};
  for (const std::string& name : change.erase)
    configs->erase(name);
  std::string out;
  for (const auto& [name, config] : *configs)
    if (config.of_topic) out += fmt::format("{}{}={}", out.empty() ? "" : ",", name, config.value);
  return std::optional(std::move(out));
}

std::int64_t replica_count(const TopicInfo& topic) {
  return topic.replicas.empty()
             ? 0
             : static_cast<std::int64_t>(topic.replicas.begin()->second.replicas.size());
}

int list_topics(ClusterTopics& t) {
  if (!t.call.words.empty() && !t.call.args.has("regex"))
    return usage_error("topics",
                       {Errc::kUsage, 0,
                        "list takes names only with --regex; 'topics describe T' shows one topic"});
  int missing = status::kOk;  // not with a pattern
  const auto topics = choose_topics(t.at(), t.call, missing);
  if (!topics) return report_topics_error(topics.error());
  std::string out;
  Table table{{"topic", "partitions", "replication_factor", "topic_id"}, {}};
  for (const TopicInfo& topic : *topics) {
    out += topic.name + '\n';
    table.rows.push_back({topic.name, static_cast<std::int64_t>(topic.partitions.size()),
                          replica_count(topic), std::monostate()});
  }
  return print_out(t.text() ? out : format_table(table, t.call.format));
}

int describe_cluster(ClusterTopics& t) {
  const auto metadata = t.client.metadata(std::nullopt);
  if (!metadata) return report_error(metadata.error());
  std::int64_t partitions = 0;
  std::int64_t under_replicated = 0;
  std::int64_t offline = 0;
  for (const remote::TopicMeta& topic : metadata->topics)
    for (const remote::PartitionMeta& p : topic.partitions) {
      ++partitions;
      under_replicated += p.in_sync.size() < p.replicas.size() ? 1 : 0;
      offline += p.leader < 0 ? 1 : 0;
    }
  std::vector<std::int32_t> nodes;
  for (const remote::Node& n : metadata->nodes)
    nodes.push_back(n.id);
  const auto count = static_cast<std::int64_t>(metadata->topics.size());
  const std::string id = t.client.cluster_id();
  const std::int64_t controller = t.client.controller();
  if (!t.text()) {
    const Table table{{"directory", "kind", "owner", "cluster_id", "nodes", "controller", "topics",
                       "partitions", "under_replicated_partitions", "offline_partitions"},
                      {{std::monostate(), std::string("cluster"), std::monostate(), id,
                        numbers(nodes), controller, count, partitions, under_replicated, offline}}};
    return print_out(format_table(table, t.call.format));
  }
  std::string out = fmt::format(
      "CLUSTER: {}  NODES: {}  CONTROLLER: {}\n"
      "TOPICS: {}  PARTITIONS: {}  UNDER-REPLICATED: {}  OFFLINE: {}\n",
      id, numbers(nodes), controller, count, partitions, under_replicated, offline);
  for (const remote::Node& n : metadata->nodes)
    out += fmt::format("NODE: {}  ADDRESS: {}:{}\n", n.id, n.host, n.port);
  return print_out(out);
}

int describe_topics(ClusterTopics& t) {
  if (t.call.args.has("cluster")) return describe_cluster(t);
  int result = status::kOk;
  const auto topics = choose_topics(t.at(), t.call, result);
  if (!topics) return report_topics_error(topics.error());
  if (topics->empty() && result != status::kOk) return result;
  ClusterEnds ends(t.client);
  std::string text;
  Table all{{"topic", "topic_id", "partition", "leader", "replicas", "start_offset", "end_offset",
             "segments", "bytes", "configs", "open_transactions"},
            {}};
  const auto add = [&](const TopicInfo& topic) -> Result<void> {
    TRY_ASSIGN(const auto configs, configs_of(t, topic.name, {}));
    Table one{{"PARTITION", "START-OFFSET", "END-OFFSET", "LEADER", "REPLICAS", "IN-SYNC"}, {}};
    for (const PartitionId p : topic.partitions) {
      const MetadataPartition& r = topic.replicas.at(p);
      // One without a leader hides nothing of the others.
      std::optional<LogEnds::Ends> log;
      if (r.leader >= 0) {
        TRY_ASSIGN(log, ends.of({topic.name, p}));
      }
      const Cell start = log ? Cell(log->start.value()) : Cell(std::monostate());
      const Cell end = log ? Cell(log->end.value()) : Cell(std::monostate());
      const Cell leader = r.leader >= 0 ? Cell(std::int64_t{r.leader}) : Cell(std::monostate());
      one.rows.push_back(
          {std::int64_t{p.value()}, start, end, leader, numbers(r.replicas), numbers(r.isr)});
      all.rows.push_back({topic.name, std::monostate(), std::int64_t{p.value()}, leader,
                          numbers(r.replicas), start, end, std::monostate(), std::monostate(),
                          configs.value_or(""), std::monostate()});
    }
    text += fmt::format("{}TOPIC: {}  PARTITIONS: {}  REPLICATION-FACTOR: {}  CONFIGS: {}\n",
                        text.empty() ? "" : "\n", topic.name, topic.partitions.size(),
                        replica_count(topic), configs.value_or("not known"));
    text += format_table(one, TableFormat::kText);
    return {};
  };
  for (const TopicInfo& topic : *topics)
    if (const auto added = add(topic); !added) result = report_error(added.error());
  return std::max(result, print_out(t.text() ? text : format_table(all, t.call.format)));
}

int create_topics(ClusterTopics& t) {
  const Args& args = t.call.args;
  if (t.call.words.empty()) return usage_error("topics", {Errc::kUsage, 0, "no topic to create"});
  remote::NewTopic topic;
  const auto number = [&](std::string_view name, std::int64_t max, int& out) -> Result<void> {
    if (const auto text = args.value(name)) {
      TRY_ASSIGN(const std::int64_t n,
                 read_number(name, *text, name == "partitions" ? 1 : -1, max));
      out = static_cast<int>(n);
    }
    return {};
  };
  auto read = number("partitions", kPartitionsMax, topic.partitions);
  if (read) read = number("replication-factor", INT16_MAX, topic.replicas);
  const auto config = read_topic_config(args.list("config"));
  if (!read || !config) return usage_error("topics", read ? config.error() : read.error());
  topic.configs = config->values();
  for (const std::string& name : t.call.words)
    if (const auto legal = check_topic_name(name); !legal)
      return usage_error("topics", legal.error());
  int result = status::kOk;
  const bool dry_run = args.has("dry-run");
  std::string out;
  for (const std::string& name : t.call.words) {
    topic.name = name;
    const auto made = t.admin.create_topic(topic, dry_run);
    if (made) {
      out += name + '\n';
    } else if (made.error().code != Errc::kExists || !args.has("if-not-exists")) {
      result = of_several(report_topics_error(as_usage(made.error())), t.call.words.size());
    }
  }
  return dry_run ? std::max(result, print_out(out)) : result;
}

int alter_topics(ClusterTopics& t) {
  if (t.call.words.empty()) return usage_error("topics", {Errc::kUsage, 0, "no topic to alter"});
  const auto change = read_change(t.call.args);
  if (!change) return usage_error("topics", change.error());
  int result = status::kOk;
  const auto topics = choose_each(t.at(), t.call, result);
  if (!topics) return report_topics_error(topics.error());
  const bool dry_run = t.call.args.has("dry-run");
  AlterPlan plan;
  const auto alter = [&](const TopicInfo& topic) -> Result<void> {
    // First what may be refused, so that all is done or nothing.
    for (const bool try_only : {true, false}) {
      if (!try_only && dry_run) break;
      if (!change->set.empty() || !change->erase.empty())
        TRY(remote::alter_topic_configs(t.cluster.client(), topic.name, change->set, change->erase,
                                        try_only));
      if (change->partitions &&
          static_cast<std::size_t>(*change->partitions) != topic.partitions.size())
        TRY(t.admin.grow_topic(topic.name, *change->partitions, try_only));
    }
    if (!dry_run) return {};
    TRY_ASSIGN(const auto configs, configs_of(t, topic.name, *change));
    plan.add(topic.name,
             change->partitions ? static_cast<std::size_t>(*change->partitions)
                                : topic.partitions.size(),
             configs.value_or("not known"));
    return {};
  };
  for (const TopicInfo& topic : *topics)
    if (const auto done = alter(topic); !done) result = report_topics_error(as_usage(done.error()));
  result = of_several(result, std::max(t.call.words.size(), topics->size()));
  return dry_run ? std::max(result, plan.print(t.call.format)) : result;
}

int delete_topics(ClusterTopics& t) {
  if (t.call.words.empty()) return usage_error("topics", {Errc::kUsage, 0, "no topic to delete"});
  if (const auto ask = may_ask(t.call.args, "delete"); !ask)
    return usage_error("topics", ask.error());
  int result = status::kOk;
  const auto topics = choose_each(t.at(), t.call, result);
  if (!topics) return report_topics_error(topics.error());
  std::string names;
  for (const TopicInfo& topic : *topics) {
    if (is_internal_topic(topic.name) && !t.call.args.has("internal"))
      return usage_error("topics", {Errc::kUsage, 0,
                                    fmt::format("topic '{}' is internal: give --internal if you "
                                                "mean it",
                                                topic.name)});
    names += fmt::format("{}'{}'", names.empty() ? "" : ", ", topic.name);
  }
  const std::size_t all = std::max(t.call.words.size(), topics->size());
  if (t.call.args.has("dry-run"))
    return std::max(of_several(result, all), print_deleted(*topics, t.call.format));
  if (!topics->empty() &&
      !confirmed(t.call.args, fmt::format("delete {} with all records?", names))) {
    say("nothing was deleted");
    return status::kFailure;
  }
  for (const TopicInfo& topic : *topics)
    if (const auto done = t.admin.delete_topic(topic.name); !done)
      result = report_error(done.error());
  return of_several(result, all);
}

/// Where a place lies in each partition that -p chooses. One without a leader is told, and hides
/// nothing of the others; `all` counts it, too.
Result<std::vector<ClusterLane>> find_places(ClusterTopics& t, const TopicInfo& topic,
                                             const Bound& bound, int& result, std::size_t& all) {
  TRY_ASSIGN(const auto partitions, chosen_partitions(t.call, topic));
  std::vector<ClusterLane> out;
  for (const PartitionId p : partitions) {
    if (topic.replicas.at(p).leader >= 0) {
      out.emplace_back().at = {topic.name, p};
    } else {
      ++all;
      result = report_error(without_leader({topic.name, p}));
    }
  }
  std::vector<ClusterLane*> lanes;
  for (ClusterLane& lane : out)
    lanes.push_back(&lane);
  ConsumeOptions options;
  options.from = bound;
  options.read_committed = false;
  remote::OffsetFinder finder(t.client);
  TRY(find_spans(finder, options, lanes, false, [](const std::string&) {}));
  all += out.size();
  return out;
}

int trim_topics(ClusterTopics& t) {
  SystemClock clock;
  const auto bound = read_trim_bound(t.call.args, clock.now());
  if (!bound) return usage_error("topics", bound.error());
  if (t.call.words.empty()) return usage_error("topics", {Errc::kUsage, 0, "no topic to trim"});
  if (const auto ask = may_ask(t.call.args, "trim"); !ask)
    return usage_error("topics", ask.error());
  int result = status::kOk;
  const auto topics = choose_each(t.at(), t.call, result);
  if (!topics) return report_topics_error(topics.error());
  std::size_t all = 0;  // partitions, and topics that were not looked at further
  std::size_t changed = 0;
  std::int64_t records = 0;
  std::map<std::string, std::map<TopicPartition, Offset>> before;  // of each topic by itself
  Table table{{"topic", "partition", "start_offset", "new_start_offset", "end_offset"}, {}};
  if (t.text())
    table.columns = {"TOPIC", "PARTITION", "START-OFFSET", "NEW-START-OFFSET", "END-OFFSET"};
  for (const TopicInfo& topic : *topics) {
    const auto places = find_places(t, topic, *bound, result, all);
    if (!places) {
      ++all;
      result = report_topics_error(places.error());
      continue;
    }
    for (const ClusterLane& lane : *places) {
      if (bound->kind == Bound::Kind::kOffset && lane.start != Offset(bound->value)) {
        result =
            report_error({Errc::kOutOfRange, 0,
                          fmt::format("{}: offset {} is out of range {} to {}", lane.name(),
                                      bound->value, lane.first.value(), lane.log_end.value())});
        continue;
      }
      table.rows.push_back({topic.name, std::int64_t{lane.at.partition.value()}, lane.first.value(),
                            lane.start.value(), lane.log_end.value()});
      if (lane.start <= lane.first) continue;
      records += lane.start - lane.first;
      ++changed;
      before[topic.name][lane.at] = lane.start;
    }
  }
  all = std::max(all, t.call.words.size());
  if (t.call.args.has("dry-run"))
    return std::max(of_several(result, all), print_out(format_table(table, t.call.format)));
  if (!before.empty() &&
      !confirmed(t.call.args, fmt::format("remove {} offsets of {} {}?", records, changed,
                                          changed == 1 ? "partition" : "partitions"))) {
    say("nothing was trimmed");
    return status::kFailure;
  }
  for (const auto& [topic, offsets] : before)
    if (const auto done = t.admin.delete_records(offsets); !done)
      result = report_error(done.error());
  return of_several(result, all);
}

int show_offsets(ClusterTopics& t) {
  SystemClock clock;
  const auto at = read_at(t.call.args, clock.now());
  if (!at) return usage_error("topics", at.error());
  if (t.call.words.empty()) return usage_error("topics", {Errc::kUsage, 0, "no topic to look at"});
  int result = status::kOk;
  const auto topics = choose_each(t.at(), t.call, result);
  if (!topics) return report_topics_error(topics.error());
  std::size_t all = 0;  // partitions, and topics that were not looked at further
  std::string text;
  Table table{{"topic", "partition", "offset"}, {}};
  for (const TopicInfo& topic : *topics) {
    const auto places = find_places(t, topic, *at, result, all);
    if (!places) {
      ++all;
      result = report_topics_error(places.error());
      continue;
    }
    for (const ClusterLane& lane : *places) {
      const std::int64_t partition = lane.at.partition.value();
      table.rows.push_back({topic.name, partition, lane.start.value()});
      text += fmt::format("{} {} {}\n", topic.name, partition, lane.start.value());
    }
  }
  return std::max(of_several(result, std::max(t.call.words.size(), all)),
                  print_out(t.text() ? text : format_table(table, t.call.format)));
}

int abort_open(ClusterTopics& t) {
  if (const auto good = check_abort(t.call); !good) return usage_error("topics", good.error());
  // The topic first: it is missed in the same words by all actions.
  const auto metadata = t.client.metadata(t.call.words.front());
  if (!metadata) return report_topics_error(metadata.error());
  const auto partitions = chosen_partitions(t.call, topic_info(metadata->topics.front()));
  if (!partitions) return report_topics_error(partitions.error());
  const auto topic = remote::RawTopic::open(t.cluster.client(), t.call.words.front());
  if (!topic) return report_topics_error(topic.error());
  const auto open = remote::open_transactions(**topic, *partitions);
  if (!open) return report_topics_error(open.error());
  return abort_transactions(t.call, *open, [&](const client::OpenTransaction& transaction) {
    return remote::end_transaction(**topic, transaction);
  });
}

struct ClusterAction {
  std::string_view name;
  int (*run)(ClusterTopics&) = nullptr;
};
constexpr auto kClusterActions = std::to_array<ClusterAction>({
    {"list", list_topics},
    {"create", create_topics},
    {"alter", alter_topics},
    {"describe", describe_topics},
    {"delete", delete_topics},
    {"trim", trim_topics},
    {"offsets", show_offsets},
    {"abort", abort_open},
});

}  // namespace

int run_cluster_topics(const Args& args) {
  const auto cluster = read_cluster_common(args);
  if (!cluster) return usage_error("topics", cluster.error());
  const auto name = topics_action(args);
  if (!name) return usage_error("topics", name.error());
  const auto action = std::find_if(kClusterActions.begin(), kClusterActions.end(),
                                   [&](const ClusterAction& a) { return a.name == *name; });
  if (action == kClusterActions.end())
    return usage_error(
        "topics",
        {Errc::kUsage, 0,
         fmt::format("{} reads the files of a directory, and a cluster's servers keep their own: "
                     "give --dir",
                     *name)});
  const TopicsCall call{args,
                        cluster->common,
                        {args.words().begin() + 1, args.words().end()},
                        table_format(args.value("format").value_or("text"))};
  if (const auto checked = check_partitions_option(call);
      !checked && *name != "create" && *name != "alter")
    return usage_error("topics", checked.error());
  install_signals();
  const auto client = open_asking_client(*cluster);
  if (!client) return report_topics_error(client.error());
  ClusterTopics topics{call, *cluster, **client, remote::Admin(**client)};
  return action->run(topics);
}

}  // namespace spool
