// Topics that are made and deleted: CreateTopics, DeleteTopics. Both may wait for the disk, and run
// on a worker.

#include <set>
#include <utility>

#include <fmt/format.h>

#include "broker/handlers/handlers.h"
#include "broker/replication/cluster_node.h"
#include "store/internal_topics.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

struct NewTopic {
  std::string name;
  Uuid id;
  std::int32_t partitions = 0;
  std::int16_t replicas = 0;                          ///< -1: the default
  std::vector<std::vector<std::int32_t>> assignment;  ///< by partition; empty: it is left to us
  TopicConfig config;
  ErrorCode error = ErrorCode::kNone;
  std::string message;

  void refuse(ErrorCode code, std::string why) {
    error = code;
    message = std::move(why);
  }
};

/// No other topic has this very name.
ErrorCode code_of_create(const Error& error) {
  switch (error.code) {
    case Errc::kExists:  // one that differs in '.' and '_'
    case Errc::kUsage:
      return ErrorCode::kInvalidTopic;
    case Errc::kConflict:
      return ErrorCode::kPolicyViolation;
    default:
      return kafka::error_code_of(error);
  }
}

/// `alone`: the one broker that there is.
void check(NewTopic& topic, const kafka::CreateTopicsRequest::Topic& asked,
           std::optional<std::int32_t> alone) {
  if (const auto name = check_topic_name(topic.name); !name)
    return topic.refuse(ErrorCode::kInvalidTopic, name.error().message());
  if (const auto name = check_creatable(topic.name); !name)
    return topic.refuse(ErrorCode::kInvalidTopic, name.error().message());
  if (!asked.assignments.empty()) {
    if (asked.num_partitions != -1 || asked.replication_factor != -1)
      return topic.refuse(ErrorCode::kInvalidRequest,
                          "with an assignment, partitions and replication factor are -1");
    topic.partitions = static_cast<std::int32_t>(asked.assignments.size());
    topic.replicas = 1;
    topic.assignment.resize(asked.assignments.size());
    std::set<std::int32_t> seen;
    for (const auto& a : asked.assignments) {
      if ((alone && a.broker_ids != std::vector{*alone}) || a.partition_index < 0 ||
          a.partition_index >= topic.partitions || !seen.insert(a.partition_index).second)
        return topic.refuse(ErrorCode::kInvalidReplicaAssignment,
                            alone ? "each partition from 0 on needs this one broker"
                                  : "each partition from 0 on needs its brokers");
      topic.assignment[static_cast<std::size_t>(a.partition_index)] = a.broker_ids;
    }
  }
  if (topic.partitions <= 0 || topic.partitions > kPartitionsMax)
    return topic.refuse(ErrorCode::kInvalidPartitions,
                        fmt::format("a topic has 1 to {} partitions", kPartitionsMax));
  if (alone && topic.replicas != 1)
    return topic.refuse(
        ErrorCode::kInvalidReplicationFactor,
        fmt::format("replication factor {}, and there is one broker", topic.replicas));
  for (const auto& c : asked.configs) {
    if (!c.value) {
      return topic.refuse(ErrorCode::kInvalidConfig, fmt::format("'{}' has no value", c.name));
    }
    if (const auto set = topic.config.set(c.name, *c.value); !set)
      return topic.refuse(ErrorCode::kInvalidConfig, set.error().message());
  }
  if (const auto valid = topic.config.validate(); !valid)
    topic.refuse(ErrorCode::kInvalidConfig, valid.error().message());
}

/// All that holds for the topic, and where each value comes from.
void tell_configs(Broker& broker, const NewTopic& topic, wire::Scratch& scratch,
                  std::vector<kafka::CreateTopicsResponse::Config>& out) {
  TopicInfo info;
  info.config = topic.config;
  const TopicInfo now = broker.topics().effective(std::move(info));
  for (const TopicConfigDef& def : topic_config_defs()) {
    kafka::CreateTopicsResponse::Config row;
    row.name = def.name;
    row.value.reset();
    if (const auto text = now.config.text(def.name)) row.value = scratch.keep(std::string(*text));
    const auto said = broker.settings().synonyms(def.broker_name);
    row.config_source =
        static_cast<std::int8_t>(topic.config.is_set(def.name) ? ConfigSource::kTopic
                                 : said.empty()                ? ConfigSource::kDefault
                                                               : said.front().source);
    out.push_back(row);
  }
}

void answer_created(const Context& context, const std::vector<NewTopic>& topics) {
  kafka::CreateTopicsResponse out;
  wire::Scratch scratch;
  for (const NewTopic& t : topics) {
    kafka::CreateTopicsResponse::Topic row;
    row.name = t.name;
    row.error_code = t.error;
    row.error_message = std::nullopt;
    if (t.error != ErrorCode::kNone) {
      row.error_message = t.message;
    } else {
      row.topic_id = t.id;
      row.num_partitions = t.partitions;
      row.replication_factor = t.replicas;
      if (context.header.api_version >= 5) tell_configs(context.broker, t, scratch, *row.configs);
    }
    out.topics.push_back(std::move(row));
  }
  context.reply(out);
}

/// Replicas of which this node leads all: a local command writes to no other ones. Nothing where
/// there are too few nodes; the controller says so then.
std::vector<std::vector<std::int32_t>> led_here(ClusterNode& cluster, const NewTopic& topic) {
  const std::int32_t factor = topic.replicas >= 0
                                  ? topic.replicas
                                  : std::stoi(*cluster.default_of("default.replication.factor"));
  std::vector<std::int32_t> others;
  const auto image = cluster.image();
  for (const bool up : {true, false})
    for (const auto& [id, node] : image->nodes())
      if (id != cluster.me() && node.may_lead() == up &&
          (up || static_cast<std::int32_t>(others.size()) + 1 < factor))
        others.push_back(id);
  if (factor < 1 || static_cast<std::int32_t>(others.size()) + 1 < factor) return {};
  std::vector<std::vector<std::int32_t>> out;
  for (std::int32_t p = 0; p < topic.partitions; ++p) {
    auto& replicas = out.emplace_back(1, cluster.me());
    for (std::int32_t i = 1; i < factor; ++i)
      replicas.push_back(others[static_cast<std::size_t>(p + i) % others.size()]);
  }
  return out;
}

/// Where there are several nodes, the controller makes them.
void create_in_cluster(const Context& context, std::vector<NewTopic> topics, bool validate_only) {
  ClusterNode& cluster = *context.broker.cluster();
  const bool local = context.broker.is_local(*context.connection);
  std::vector<ControlAsk> asks;
  std::vector<NewTopic*> asked;
  for (NewTopic& t : topics) {
    if (t.error != ErrorCode::kNone) continue;
    cluster::NewTopic request;
    request.name = t.name;
    request.id = t.id = Uuid::random();
    request.now_ms = context.broker.store().env().clock.now().value();
    request.partitions = t.partitions;
    request.replication_factor = t.replicas;
    request.assignment = local && t.assignment.empty() ? led_here(cluster, t) : t.assignment;
    request.only_check = validate_only;
    for (const auto& [name, value] : t.config.values())
      request.configs[name] = value;
    asks.push_back({ControlOp::kCreateTopic, cluster::pack(request)});
    asked.push_back(&t);
  }
  if (asks.empty()) return answer_created(context, topics);
  const auto answers = cluster.agree_all(std::move(asks));
  const auto image = cluster.image();
  for (std::size_t i = 0; i < asked.size(); ++i) {
    NewTopic& t = *asked[i];
    if (answers[i].error != ErrorCode::kNone) {
      t.refuse(answers[i].error, answers[i].message);
    } else if (const auto made = image->topic(t.id)) {
      t.replicas = static_cast<std::int16_t>(made->partitions.front().replicas.size());
    }
    if (validate_only) t.id = Uuid();
  }
  answer_created(context, topics);
}

void create_all(const Context& context, std::vector<NewTopic> topics, bool validate_only) {
  if (context.broker.cluster() != nullptr)
    return create_in_cluster(context, std::move(topics), validate_only);
  for (NewTopic& t : topics) {
    if (t.error != ErrorCode::kNone) continue;
    if (context.broker.topics().find(t.name)) {
      t.refuse(ErrorCode::kTopicAlreadyExists, fmt::format("topic '{}' exists already", t.name));
      continue;
    }
    if (validate_only) {
      if (const auto may = context.broker.store().may_create(t.name); !may)
        t.refuse(code_of_create(may.error()), may.error().message());
      continue;
    }
    const auto made = context.broker.topics().create(t.name, t.partitions, t.config);
    if (!made) {
      const bool raced = context.broker.topics().find(t.name) != nullptr;
      t.refuse(raced ? ErrorCode::kTopicAlreadyExists : code_of_create(made.error()),
               made.error().message());
      continue;
    }
    t.id = (*made)->info.id.value_or(Uuid());
  }
  answer_created(context, topics);
}

struct OldTopic {
  std::optional<std::string> name;
  Uuid id;
  ErrorCode error = ErrorCode::kNone;
  std::string message;
};

/// What may be deleted, is.
void remove(Broker& broker, const std::vector<std::pair<OldTopic*, TopicPtr>>& topics) {
  if (broker.cluster() == nullptr) {
    for (const auto& [t, topic] : topics) {
      const auto gone = broker.topics().remove(*topic);
      if (gone) continue;
      t->error = kafka::error_code_of(gone.error());
      t->message = gone.error().message();
    }
    return;
  }
  std::vector<ControlAsk> asks;
  for (const auto& [t, topic] : topics)
    asks.push_back({ControlOp::kDeleteTopic, cluster::pack(t->id)});
  if (asks.empty()) return;
  auto answers = broker.cluster()->agree_all(std::move(asks));
  for (std::size_t i = 0; i < topics.size(); ++i) {
    topics[i].first->error = answers[i].error;
    topics[i].first->message = std::move(answers[i].message);
  }
}

void delete_all(const Context& context, std::vector<OldTopic> topics) {
  std::vector<std::pair<OldTopic*, TopicPtr>> found;
  for (OldTopic& t : topics) {
    TopicPtr topic =
        t.name ? context.broker.topics().find(*t.name) : context.broker.topics().find(t.id);
    if (!topic) {
      t.error = t.name ? ErrorCode::kUnknownTopicOrPartition : ErrorCode::kUnknownTopicId;
      continue;
    }
    t.name = topic->info.name;
    t.id = topic->info.id.value_or(Uuid());
    if (!context.broker.settings().flag("delete.topic.enable")) {
      t.error = ErrorCode::kTopicDeletionDisabled;
    } else if (const auto state = check_not_state(topic->info.name); !state) {
      t.error = ErrorCode::kTopicAuthorizationFailed;
      t.message = state.error().message();
    } else {
      found.emplace_back(&t, std::move(topic));
    }
  }
  remove(context.broker, found);
  kafka::DeleteTopicsResponse out;
  for (const OldTopic& t : topics) {
    kafka::DeleteTopicsResponse::Topic row;
    row.name.reset();
    if (t.name) row.name = *t.name;
    row.topic_id = t.id;
    row.error_code = t.error;
    if (!t.message.empty()) row.error_message = t.message;
    out.responses.push_back(std::move(row));
  }
  context.reply(out);
}

}  // namespace

void handle(const Context& context, const kafka::CreateTopicsRequest& request) {
  std::vector<NewTopic> topics;
  std::set<std::string_view> seen;
  std::set<std::string_view> twice;
  for (const auto& t : request.topics)
    if (!seen.insert(t.name).second) twice.insert(t.name);
  for (const auto& t : request.topics) {
    NewTopic row;
    row.name = t.name;
    row.partitions =
        t.num_partitions == -1
            ? static_cast<std::int32_t>(context.broker.settings().number("num.partitions"))
            : t.num_partitions;
    const auto alone = context.broker.cluster() == nullptr
                           ? std::optional(context.broker.options().node_id)
                           : std::nullopt;
    row.replicas = alone && t.replication_factor == -1 ? std::int16_t{1} : t.replication_factor;
    if (twice.contains(t.name)) {
      row.refuse(ErrorCode::kInvalidRequest, "the topic is named twice");
    } else {
      check(row, t, alone);
    }
    topics.push_back(std::move(row));
  }
  context.broker.run_patiently([context, topics = std::move(topics), only = request.validate_only] {
    create_all(context, topics, only);
  });
}

void handle(const Context& context, const kafka::DeleteTopicsRequest& request) {
  std::vector<OldTopic> topics;
  for (const auto& t : request.topics) {
    OldTopic row;
    if (t.name) row.name = std::string(*t.name);
    row.id = t.topic_id;
    topics.push_back(std::move(row));
  }
  for (const auto& name : request.topic_names) {
    OldTopic row;
    row.name = std::string(name);
    topics.push_back(std::move(row));
  }
  context.broker.run_patiently(
      [context, topics = std::move(topics)] { delete_all(context, topics); });
}

}  // namespace spool::broker
