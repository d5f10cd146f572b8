// Topics that are made and deleted: CreateTopics, DeleteTopics. Both may wait for the disk, and run
// on a worker.

#include <set>
#include <utility>

#include <fmt/format.h>

#include "broker/handlers/handlers.h"
#include "broker/security/access.h"
#include "store/internal_topics.h"
#include "store/tier_file.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

/// `alone`: the one broker that there is.
void check(NewTopic& topic, const kafka::CreateTopicsRequest::Topic& asked,
           std::optional<std::int32_t> alone) {
  if (const auto name = check_topic_name(topic.name); !name)
    return topic.refuse(ErrorCode::kInvalidTopic, name.error().message());
  if (const auto name = check_creatable(topic.name); !name)
    return topic.refuse(ErrorCode::kInvalidTopic, name.error().message());
  if (!asked.assignments.empty()) {
    if (asked.num_partitions != -1 || asked.replication_factor != -1)
      return topic.refuse(
          ErrorCode::kInvalidRequest,
          "with a replica assignment, the partition count and replication factor must be -1");
    topic.partitions = static_cast<std::int32_t>(asked.assignments.size());
    topic.replicas = 1;
    topic.assignment.resize(asked.assignments.size());
    std::set<std::int32_t> seen;
    for (const auto& a : asked.assignments) {
      if ((alone && a.broker_ids != std::vector{*alone}) || a.partition_index < 0 ||
          a.partition_index >= topic.partitions || !seen.insert(a.partition_index).second)
        return topic.refuse(ErrorCode::kInvalidReplicaAssignment,
                            alone ? "the assignment must list each partition once, starting at 0, "
                                    "with this broker as its only replica"
                                  : "the assignment must list each partition once, starting at 0");
      topic.assignment[static_cast<std::size_t>(a.partition_index)] = a.broker_ids;
    }
  }
  if (topic.partitions <= 0 || topic.partitions > kPartitionsMax)
    return topic.refuse(
        ErrorCode::kInvalidPartitions,
        fmt::format("the number of partitions must be between 1 and {}", kPartitionsMax));
  if (alone && topic.replicas != 1)
    return topic.refuse(
        ErrorCode::kInvalidReplicationFactor,
        fmt::format("replication factor {} is invalid: a standalone broker supports only 1",
                    topic.replicas));
  for (const auto& c : asked.configs) {
    if (!c.value) {
      return topic.refuse(ErrorCode::kInvalidConfig,
                          fmt::format("config '{}' has no value", c.name));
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
    } else if (!has_right(context, right::kDescribeTopicConfigs, t.name)) {
      row.topic_id = t.id;
      row.topic_config_error_code = ErrorCode::kTopicAuthorizationFailed;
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

struct OldTopic : AdminStatus {
  std::optional<std::string> name;
  Uuid id;
};

/// Reveals a topic's name, or that a name is unknown, only to a client that may describe it.
bool authorize_deletion(const Context& context, OldTopic& t, const TopicPtr& topic) {
  if ((!topic && !t.name) || has_right(context, right::kDeleteInCluster)) return true;
  if (t.name && !authorized(context, right::kDescribeTopic, *t.name)) return false;
  if (!topic || authorized(context, right::kDeleteTopic, topic->info.name)) return true;
  if (has_right(context, right::kDescribeTopic, topic->info.name)) t.name = topic->info.name;
  return false;
}

void delete_all(const Context& context, std::vector<OldTopic> topics) {
  TopicDeletions found;
  for (OldTopic& t : topics) {
    // Going by the name would delete a successor of the topic that the ID means.
    if (t.name && t.id != Uuid()) {
      t.refuse(ErrorCode::kInvalidRequest, "give either the topic's name or its ID, not both");
      continue;
    }
    TopicPtr topic =
        t.name ? context.broker.topics().find(*t.name) : context.broker.topics().find(t.id);
    if (!authorize_deletion(context, t, topic)) {
      t.refuse(ErrorCode::kTopicAuthorizationFailed, std::string(kDeniedMessage));
      continue;
    }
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
  context.broker.metadata().delete_topics(found);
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
    const auto alone = context.broker.metadata().sole_broker();
    row.replicas = alone && t.replication_factor == -1 ? std::int16_t{1} : t.replication_factor;
    if (twice.contains(t.name)) {
      row.refuse(ErrorCode::kInvalidRequest, "the topic appears twice in the request");
    } else if (!authorized_to_create(context, t.name)) {
      row.refuse(ErrorCode::kTopicAuthorizationFailed, std::string(kDeniedMessage));
    } else {
      check(row, t, alone);
    }
    topics.push_back(std::move(row));
  }
  context.broker.metadata().run([context, topics = std::move(topics),
                                 only = request.validate_only]() mutable {
    const bool local = context.broker.is_local(*context.connection);
    for (NewTopic& t : topics)
      if (const auto allowed = check_tier_change(context.broker.store().env(), {}, t.config);
          !allowed && t.error == ErrorCode::kNone)
        t.refuse(ErrorCode::kInvalidConfig, allowed.error().message());
    context.broker.metadata().create_topics(topics, only, local);
    for (const NewTopic& t : topics)
      if (!only && t.error == ErrorCode::kNone)
        for (const std::string& warning : no_effect_warnings(t.config, t.config.remote_storage()))
          context.broker.log(fmt::format("topic '{}': {}", t.name, warning));
    answer_created(context, topics);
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
  context.broker.metadata().run(
      [context, topics = std::move(topics)] { delete_all(context, topics); });
}

}  // namespace spool::broker
