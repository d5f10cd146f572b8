#include "rdkafka/admin.h"

#include <array>
#include <cstdlib>
#include <string_view>

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "rdkafka/partition_list.h"

namespace spool::remote {

namespace {

constexpr int kReplyMs = 30'000;
constexpr int kTickMs = 100;

/// The offsets of a list; the first partition that has an error instead is the error.
Result<std::map<TopicPartition, Offset>> read_list(const Rdkafka& rd,
                                                   const rd_kafka_topic_partition_list_t& list) {
  std::map<TopicPartition, Offset> out;
  for (int i = 0; i < list.cnt; ++i) {
    const rd_kafka_topic_partition_t& p = list.elems[i];
    if (p.err != RD_KAFKA_RESP_ERR_NO_ERROR)
      return fail(error_of(rd, p.err, fmt::format("{}-{}", p.topic, p.partition)));
    if (p.offset >= 0) out[{p.topic, PartitionId(p.partition)}] = Offset(p.offset);
  }
  return out;
}

std::string topic_name(const std::string& topic) {
  return fmt::format("topic '{}'", topic);
}
std::string group_name(const std::string& group) {
  return fmt::format("group '{}'", group);
}

/// librdkafka does not retry admin requests. A cluster that was never reached fails at once.
template <class Request>
auto admin_request(Client& client, const Request& request) -> decltype(request()) {
  TRY(client.reach());
  TRY(client.reach_advertised());
  return with_retries(client.options(), request);
}

/// For a request that fails if it is applied twice. `applied` says whether the error of a retry
/// shows that an earlier attempt succeeded and only its response was lost.
Result<void> admin_change(Client& client, const std::function<bool(const Error&)>& applied,
                          const std::function<Result<void>()>& request) {
  bool retry = false;
  return admin_request(client, [&]() -> Result<void> {
    auto done = request();
    if (std::exchange(retry, true) && !done && applied(done.error())) return {};
    return done;
  });
}

bool is_deleted(const Error& error) {
  return error.code == Errc::kNotFound;
}

}  // namespace

Result<Admin::Event> Admin::run(
    const std::string& subject,
    const std::function<void(const rd_kafka_AdminOptions_t*, rd_kafka_queue_t*)>& ask,
    bool try_only) {
  const std::unique_ptr<rd_kafka_queue_t, void (*)(rd_kafka_queue_t*)> queue(
      rd_.queue_new(client_.handle()), rd_.queue_destroy);
  const std::unique_ptr<rd_kafka_AdminOptions_t, void (*)(rd_kafka_AdminOptions_t*)> options(
      rd_.AdminOptions_new(client_.handle(), RD_KAFKA_ADMIN_OP_ANY), rd_.AdminOptions_destroy);
  std::array<char, 256> why{};
  if (rd_.AdminOptions_set_request_timeout(options.get(), kReplyMs, why.data(), why.size()) !=
          RD_KAFKA_RESP_ERR_NO_ERROR ||
      (try_only && rd_.AdminOptions_set_validate_only(options.get(), 1, why.data(), why.size()) !=
                       RD_KAFKA_RESP_ERR_NO_ERROR))
    return fail(Errc::kUnsupported, fmt::format("{}: {}", subject, why.data()));
  ask(options.get(), queue.get());
  for (;;) {
    Event event(rd_.queue_poll(queue.get(), kTickMs), rd_.event_destroy);
    if (event != nullptr) {
      const auto code = rd_.event_error(event.get());
      if (code == RD_KAFKA_RESP_ERR_NO_ERROR) return event;
      const char* const text = rd_.event_error_string(event.get());
      return fail(error_of(rd_, code, subject, text == nullptr ? "" : text));
    }
    client_.take_events();
    TRY(client_.check_login());
    if (client_.gives_up()) return fail(Errc::kCancelled, "cancelled");
  }
}

Result<void> Admin::topic_result(const rd_kafka_topic_result_t** results, std::size_t count,
                                 const std::string& topic) {
  for (std::size_t i = 0; i < count; ++i) {
    const auto code = rd_.topic_result_error(results[i]);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) continue;
    if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
      return fail(Errc::kNotFound, fmt::format("topic '{}' does not exist", topic));
    if (code == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS)
      return fail(Errc::kExists, fmt::format("topic '{}' already exists", topic));
    const char* const text = rd_.topic_result_error_string(results[i]);
    return fail(error_of(rd_, code, topic_name(topic), text == nullptr ? "" : text));
  }
  return {};
}

Result<void> Admin::group_result(const rd_kafka_group_result_t** results, std::size_t count,
                                 const std::string& group, GroupRecord* record) {
  for (std::size_t i = 0; i < count; ++i) {
    if (const rd_kafka_error_t* const error = rd_.group_result_error(results[i]);
        error != nullptr && rd_.error_code(error) != RD_KAFKA_RESP_ERR_NO_ERROR) {
      const auto code = rd_.error_code(error);
      if (code == RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND)
        return fail(Errc::kNotFound, fmt::format("group '{}' does not exist", group));
      return fail(error_of(rd_, code, group_name(group), rd_.error_string(error)));
    }
    const auto* const partitions = rd_.group_result_partitions(results[i]);
    if (partitions == nullptr) continue;
    TRY(read_list(rd_, *partitions));
    for (int k = 0; record != nullptr && k < partitions->cnt; ++k) {
      const rd_kafka_topic_partition_t& p = partitions->elems[k];
      if (p.offset < 0) continue;
      OffsetValue& value = record->offsets[{p.topic, PartitionId(p.partition)}];
      value.offset = Offset(p.offset);
      if (p.metadata != nullptr)
        value.metadata.assign(static_cast<const char*>(p.metadata), p.metadata_size);
    }
  }
  return {};
}

Result<Configs> Admin::topic_configs(const std::string& topic) {
  return admin_request(client_, [&]() -> Result<Configs> {
    rd_kafka_ConfigResource_t* resource =
        rd_.ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.c_str());
    auto event = run(topic_name(topic), [&](const auto* options, auto* queue) {
      rd_.DescribeConfigs(client_.handle(), &resource, 1, options, queue);
    });
    rd_.ConfigResource_destroy(resource);
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto* const all = rd_.DescribeConfigs_result_resources(
        rd_.event_DescribeConfigs_result(event->get()), &count);
    Configs out;
    for (std::size_t i = 0; i < count; ++i) {
      const auto code = rd_.ConfigResource_error(all[i]);
      if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
        return fail(Errc::kNotFound, fmt::format("topic '{}' does not exist", topic));
      if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        const char* const text = rd_.ConfigResource_error_string(all[i]);
        return fail(error_of(rd_, code, topic_name(topic), text == nullptr ? "" : text));
      }
      std::size_t entries = 0;
      const auto* const configs = rd_.ConfigResource_configs(all[i], &entries);
      for (std::size_t k = 0; k < entries; ++k) {
        const char* const value = rd_.ConfigEntry_value(configs[k]);
        out[rd_.ConfigEntry_name(configs[k])] = {
            value == nullptr ? "" : value,
            rd_.ConfigEntry_source(configs[k]) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG};
      }
    }
    return out;
  });
}

Result<void> Admin::create_topic(const NewTopic& topic, bool try_only) {
  TRY(client_.reach());
  const bool existed = client_.metadata(topic.name).has_value();
  const auto applied = [&](const Error& error) { return !existed && error.code == Errc::kExists; };
  return admin_change(client_, applied, [&]() -> Result<void> {
    std::array<char, 256> why{};
    rd_kafka_NewTopic_t* raw = rd_.NewTopic_new(topic.name.c_str(), topic.partitions,
                                                topic.replicas, why.data(), why.size());
    if (raw == nullptr)
      return fail(Errc::kUsage, fmt::format("topic '{}': {}", topic.name, why.data()));
    for (const auto& [name, value] : topic.configs)
      (void)rd_.NewTopic_set_config(raw, name.c_str(), value.c_str());
    auto event = run(
        topic_name(topic.name),
        [&](const auto* options, auto* queue) {
          rd_.CreateTopics(client_.handle(), &raw, 1, options, queue);
        },
        try_only);
    rd_.NewTopic_destroy(raw);
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto results =
        rd_.CreateTopics_result_topics(rd_.event_CreateTopics_result(event->get()), &count);
    return topic_result(results, count, topic.name);
  });
}

Result<void> Admin::delete_topic(const std::string& topic) {
  return admin_change(client_, is_deleted, [&]() -> Result<void> {
    rd_kafka_DeleteTopic_t* raw = rd_.DeleteTopic_new(topic.c_str());
    auto event = run(topic_name(topic), [&](const auto* options, auto* queue) {
      rd_.DeleteTopics(client_.handle(), &raw, 1, options, queue);
    });
    rd_.DeleteTopic_destroy(raw);
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto results =
        rd_.DeleteTopics_result_topics(rd_.event_DeleteTopics_result(event->get()), &count);
    return topic_result(results, count, topic);
  });
}

Result<void> Admin::grow_topic(const std::string& topic, int partitions, bool try_only) {
  const auto applied = [&](const Error&) {
    const auto now = client_.metadata(topic);
    return now && std::ssize(now->topics.front().partitions) == partitions;
  };
  return admin_change(client_, applied, [&]() -> Result<void> {
    std::array<char, 256> why{};
    rd_kafka_NewPartitions_t* raw = rd_.NewPartitions_new(
        topic.c_str(), static_cast<std::size_t>(partitions), why.data(), why.size());
    if (raw == nullptr) return fail(Errc::kUsage, fmt::format("topic '{}': {}", topic, why.data()));
    auto event = run(
        topic_name(topic),
        [&](const auto* options, auto* queue) {
          rd_.CreatePartitions(client_.handle(), &raw, 1, options, queue);
        },
        try_only);
    rd_.NewPartitions_destroy(raw);
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto results =
        rd_.CreatePartitions_result_topics(rd_.event_CreatePartitions_result(event->get()), &count);
    return topic_result(results, count, topic);
  });
}

Result<std::map<TopicPartition, Offset>> Admin::delete_records(
    const std::map<TopicPartition, Offset>& before) {
  return admin_request(client_, [&]() -> Result<std::map<TopicPartition, Offset>> {
    const Partitions list = make_list(rd_, before);
    rd_kafka_DeleteRecords_t* raw = rd_.DeleteRecords_new(list.get());
    auto event = run("cannot delete records", [&](const auto* options, auto* queue) {
      rd_.DeleteRecords(client_.handle(), &raw, 1, options, queue);
    });
    rd_.DeleteRecords_destroy(raw);
    if (!event) return fail(std::move(event.error()));
    return read_list(
        rd_, *rd_.DeleteRecords_result_offsets(rd_.event_DeleteRecords_result(event->get())));
  });
}

Result<std::map<std::string, std::string>> Admin::list_groups() {
  return admin_request(client_, [&]() -> Result<std::map<std::string, std::string>> {
    TRY_ASSIGN(const Event event, run("cannot list groups", [&](const auto* options, auto* queue) {
                 rd_.ListConsumerGroups(client_.handle(), options, queue);
               }));
    const auto* const result = rd_.event_ListConsumerGroups_result(event.get());
    std::size_t count = 0;
    const auto* const errors = rd_.ListConsumerGroups_result_errors(result, &count);
    if (count > 0)
      return fail(error_of(rd_, rd_.error_code(errors[0]), "cannot list all groups",
                           rd_.error_string(errors[0])));
    std::map<std::string, std::string> out;
    const auto* const groups = rd_.ListConsumerGroups_result_valid(result, &count);
    for (std::size_t i = 0; i < count; ++i)
      out[rd_.ConsumerGroupListing_group_id(groups[i])] =
          rd_.consumer_group_state_name(rd_.ConsumerGroupListing_state(groups[i]));
    return out;
  });
}

Result<GroupDescription> Admin::describe_group(const std::string& group) {
  return admin_request(client_, [&]() -> Result<GroupDescription> {
    const char* name = group.c_str();
    TRY_ASSIGN(const Event event, run(group_name(group), [&](const auto* options, auto* queue) {
                 rd_.DescribeConsumerGroups(client_.handle(), &name, 1, options, queue);
               }));
    std::size_t count = 0;
    const auto* const groups = rd_.DescribeConsumerGroups_result_groups(
        rd_.event_DescribeConsumerGroups_result(event.get()), &count);
    GroupDescription out{group, "Dead", {}};
    if (count == 0) return out;
    const rd_kafka_ConsumerGroupDescription_t* const described = groups[0];
    if (const auto* const error = rd_.ConsumerGroupDescription_error(described);
        error != nullptr && rd_.error_code(error) != RD_KAFKA_RESP_ERR_NO_ERROR) {
      if (rd_.error_code(error) == RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND) return out;
      return fail(error_of(rd_, rd_.error_code(error), group_name(group), rd_.error_string(error)));
    }
    out.state = rd_.consumer_group_state_name(rd_.ConsumerGroupDescription_state(described));
    const std::size_t members = rd_.ConsumerGroupDescription_member_count(described);
    for (std::size_t i = 0; i < members; ++i) {
      const auto* const raw = rd_.ConsumerGroupDescription_member(described, i);
      GroupMember member{rd_.MemberDescription_consumer_id(raw),
                         rd_.MemberDescription_client_id(raw),
                         rd_.MemberDescription_host(raw),
                         {}};
      const auto* const assignment = rd_.MemberDescription_assignment(raw);
      const auto* const partitions =
          assignment == nullptr ? nullptr : rd_.MemberAssignment_partitions(assignment);
      for (int k = 0; partitions != nullptr && k < partitions->cnt; ++k)
        member.assigned.push_back(
            {partitions->elems[k].topic, PartitionId(partitions->elems[k].partition)});
      out.members.push_back(std::move(member));
    }
    return out;
  });
}

Result<GroupRecord> Admin::group_offsets(const std::string& group) {
  return admin_request(client_, [&]() -> Result<GroupRecord> {
    if (!offsets_client_) {
      Client::Options options = client_.options();
      options.overrides = {{"group.id", group}};
      TRY_ASSIGN(offsets_client_, Client::open(Client::Role::kConsumer, std::move(options)));
    }
    rd_kafka_ListConsumerGroupOffsets_t* raw =
        rd_.ListConsumerGroupOffsets_new(group.c_str(), nullptr);
    auto event =
        Admin(*offsets_client_).run(group_name(group), [&](const auto* options, auto* queue) {
          rd_.ListConsumerGroupOffsets(offsets_client_->handle(), &raw, 1, options, queue);
        });
    rd_.ListConsumerGroupOffsets_destroy(raw);
    // librdkafka would keep asking the coordinator that it has cached.
    if (!event && event.error().code == Errc::kUnreachable) offsets_client_.reset();
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto results = rd_.ListConsumerGroupOffsets_result_groups(
        rd_.event_ListConsumerGroupOffsets_result(event->get()), &count);
    GroupRecord out;
    TRY(group_result(results, count, group, &out));
    return out;
  });
}

Result<void> Admin::set_group_offsets(const std::string& group,
                                      const std::vector<OffsetChange>& offsets) {
  return admin_request(client_, [&]() -> Result<void> {
    const Partitions list = make_list(rd_, offsets.size());
    for (const OffsetChange& c : offsets) {
      auto* const p =
          rd_.topic_partition_list_add(list.get(), c.at.topic.c_str(), c.at.partition.value());
      p->offset = c.offset->value();
      if (c.metadata.empty()) continue;
      p->metadata = std::malloc(c.metadata.size());  // the list frees it
      if (p->metadata == nullptr) return fail(Errc::kIo, "out of memory");
      p->metadata_size = c.metadata.copy(static_cast<char*>(p->metadata), c.metadata.size());
    }
    rd_kafka_AlterConsumerGroupOffsets_t* raw =
        rd_.AlterConsumerGroupOffsets_new(group.c_str(), list.get());
    auto event = run(group_name(group), [&](const auto* options, auto* queue) {
      rd_.AlterConsumerGroupOffsets(client_.handle(), &raw, 1, options, queue);
    });
    rd_.AlterConsumerGroupOffsets_destroy(raw);
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto results = rd_.AlterConsumerGroupOffsets_result_groups(
        rd_.event_AlterConsumerGroupOffsets_result(event->get()), &count);
    return group_result(results, count, group);
  });
}

Result<void> Admin::delete_group_offsets(const std::string& group,
                                         const std::vector<TopicPartition>& partitions) {
  return admin_request(client_, [&]() -> Result<void> {
    const Partitions list = make_list(rd_, partitions.size());
    for (const TopicPartition& at : partitions)
      (void)rd_.topic_partition_list_add(list.get(), at.topic.c_str(), at.partition.value());
    rd_kafka_DeleteConsumerGroupOffsets_t* raw =
        rd_.DeleteConsumerGroupOffsets_new(group.c_str(), list.get());
    auto event = run(group_name(group), [&](const auto* options, auto* queue) {
      rd_.DeleteConsumerGroupOffsets(client_.handle(), &raw, 1, options, queue);
    });
    rd_.DeleteConsumerGroupOffsets_destroy(raw);
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto results = rd_.DeleteConsumerGroupOffsets_result_groups(
        rd_.event_DeleteConsumerGroupOffsets_result(event->get()), &count);
    return group_result(results, count, group);
  });
}

Result<void> Admin::delete_group(const std::string& group) {
  return admin_change(client_, is_deleted, [&]() -> Result<void> {
    rd_kafka_DeleteGroup_t* raw = rd_.DeleteGroup_new(group.c_str());
    auto event = run(group_name(group), [&](const auto* options, auto* queue) {
      rd_.DeleteGroups(client_.handle(), &raw, 1, options, queue);
    });
    rd_.DeleteGroup_destroy(raw);
    if (!event) return fail(std::move(event.error()));
    std::size_t count = 0;
    const auto results =
        rd_.DeleteGroups_result_groups(rd_.event_DeleteGroups_result(event->get()), &count);
    return group_result(results, count, group);
  });
}

}  // namespace spool::remote
