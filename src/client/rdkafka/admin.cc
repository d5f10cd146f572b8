#include "client/rdkafka/admin.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <deque>
#include <span>
#include <string_view>

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "client/rdkafka/partition_list.h"
#include "protocol/api.h"

namespace spool::remote {

namespace {

constexpr int kReplyMs = 30'000;
constexpr int kTickMs = 100;
/// After three lookups without a coordinator, as on a new cluster, librdkafka sends nothing more
/// until a connection changes.
constexpr int kStalledTicks = 10;
/// librdkafka keeps its pending requests in lists, so the cost of each grows with their number.
constexpr std::size_t kPipelinedMax = 1000;
constexpr std::size_t kPipelinedPartitionsMax = 100'000;
/// In older versions librdkafka encodes "all partitions" as an empty list, and so gets no offsets.
constexpr std::int16_t kOffsetFetchOfKafka24 = 6;
constexpr std::int16_t kOffsetFetchOfKafka20 = 4;

/// The offsets of a list; the first partition that has an error instead is the error.
Result<std::map<TopicPartition, Offset>> read_list(const Rdkafka& rd,
                                                   const rd_kafka_topic_partition_list_t& list,
                                                   const Permissions& needs) {
  std::map<TopicPartition, Offset> out;
  for (int i = 0; i < list.cnt; ++i) {
    const rd_kafka_topic_partition_t& p = list.elems[i];
    if (p.err != RD_KAFKA_RESP_ERR_NO_ERROR)
      return fail(error_of(rd, p.err, fmt::format("{}-{}", p.topic, p.partition), {}, needs));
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

rd_kafka_resp_err_t note_offset_fetch(rd_kafka_t* /*handle*/, int /*socket*/,
                                      const char* /*broker*/, std::int32_t /*broker_id*/,
                                      std::int16_t key, std::int16_t version,
                                      std::int32_t /*correlation_id*/, std::size_t /*size*/,
                                      void* opaque) {
  auto& oldest = *static_cast<std::atomic<std::int16_t>*>(opaque);
  if (kafka::ApiKey{key} == kafka::ApiKey::kOffsetFetch && version < oldest) oldest = version;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

Result<Configs> read_configs(Client& client, const rd_kafka_ConfigResource_t& resource,
                             const std::string& topic, const Permissions& needs) {
  const Rdkafka& rd = client.rd();
  const auto code = rd.ConfigResource_error(&resource);
  if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
    return fail(client.options().missing_topic(topic));
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
    const char* const text = rd.ConfigResource_error_string(&resource);
    return fail(error_of(rd, code, topic_name(topic), text == nullptr ? "" : text, needs));
  }
  Configs out;
  std::size_t entries = 0;
  const auto* const configs = rd.ConfigResource_configs(&resource, &entries);
  for (const rd_kafka_ConfigEntry_t* const entry : std::span(configs, entries)) {
    const char* const value = rd.ConfigEntry_value(entry);
    // Before Kafka 1.1 an override has no source, and everything else counts as a default.
    const auto source = rd.ConfigEntry_source(entry);
    out[rd.ConfigEntry_name(entry)] = {value == nullptr ? "" : value,
                                       source == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG ||
                                           source == RD_KAFKA_CONFIG_SOURCE_UNKNOWN_CONFIG,
                                       static_cast<int>(source)};
  }
  return out;
}

Result<GroupDescription> read_group(const Rdkafka& rd,
                                    const rd_kafka_ConsumerGroupDescription_t& described,
                                    const std::string& group, const Permissions& needs) {
  GroupDescription out{group, "Dead", {}};
  if (const auto* const error = rd.ConsumerGroupDescription_error(&described);
      error != nullptr && rd.error_code(error) != RD_KAFKA_RESP_ERR_NO_ERROR) {
    if (rd.error_code(error) == RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND) return out;
    return fail(
        error_of(rd, rd.error_code(error), group_name(group), rd.error_string(error), needs));
  }
  out.state = rd.consumer_group_state_name(rd.ConsumerGroupDescription_state(&described));
  const std::size_t members = rd.ConsumerGroupDescription_member_count(&described);
  for (std::size_t i = 0; i < members; ++i) {
    const auto* const raw = rd.ConsumerGroupDescription_member(&described, i);
    GroupMember member{rd.MemberDescription_consumer_id(raw),
                       rd.MemberDescription_client_id(raw),
                       rd.MemberDescription_host(raw),
                       {}};
    if (const char* const instance = rd.MemberDescription_group_instance_id(raw))
      member.instance_id = instance;
    const auto* const assignment = rd.MemberDescription_assignment(raw);
    const auto* const partitions =
        assignment == nullptr ? nullptr : rd.MemberAssignment_partitions(assignment);
    for (int k = 0; partitions != nullptr && k < partitions->cnt; ++k)
      member.assigned.push_back(
          {partitions->elems[k].topic, PartitionId(partitions->elems[k].partition)});
    out.members.push_back(std::move(member));
  }
  return out;
}

}  // namespace

Result<Admin::Pending> Admin::send(Client& client, std::string subject, Permissions needs,
                                   const Ask& ask, bool try_only) {
  const std::unique_ptr<rd_kafka_AdminOptions_t, void (*)(rd_kafka_AdminOptions_t*)> options(
      rd_.AdminOptions_new(client.handle(), RD_KAFKA_ADMIN_OP_ANY), rd_.AdminOptions_destroy);
  std::array<char, 256> why{};
  if (rd_.AdminOptions_set_request_timeout(options.get(), kReplyMs, why.data(), why.size()) !=
          RD_KAFKA_RESP_ERR_NO_ERROR ||
      (try_only && rd_.AdminOptions_set_validate_only(options.get(), 1, why.data(), why.size()) !=
                       RD_KAFKA_RESP_ERR_NO_ERROR))
    return fail(Errc::kUnsupported, fmt::format("{}: {}", subject, why.data()));
  Pending out{&client,
              {rd_.queue_new(client.handle()), rd_.queue_destroy},
              std::move(subject),
              std::move(needs)};
  ask(options.get(), out.queue.get());
  return out;
}

Result<Admin::Reply> Admin::receive(Result<Pending> pending, bool* stalled) {
  if (!pending) return fail(std::move(pending.error()));
  for (int idle_ticks = 0;;) {
    Event event(rd_.queue_poll(pending->queue.get(), kTickMs), rd_.event_destroy);
    if (event != nullptr) {
      const auto code = rd_.event_error(event.get());
      if (code == RD_KAFKA_RESP_ERR_NO_ERROR)
        return Reply{std::move(event), std::move(pending->needs)};
      const char* const text = rd_.event_error_string(event.get());
      return fail(
          error_of(rd_, code, pending->subject, text == nullptr ? "" : text, pending->needs));
    }
    pending->client->take_events();
    TRY(pending->client->check_login());
    if (pending->client->gives_up()) return fail(Errc::kCancelled, "cancelled");
    idle_ticks = pending->client->idle() ? idle_ticks + 1 : 0;
    if (stalled != nullptr && idle_ticks == kStalledTicks) {
      *stalled = true;
      return fail(Errc::kUnreachable, pending->subject + ": no broker is available for it");
    }
  }
}

template <class T>
Result<void> Admin::pipeline(
    const Names& names, std::size_t window, Each<T>& out,
    const std::function<Result<Pending>(const std::string&)>& request,
    const std::function<Result<T>(const std::string&, const Reply&)>& read) {
  std::deque<std::pair<const std::string*, Result<Pending>>> sent;
  Result<void> retry;
  const std::int64_t deadline = steady_ms() + kReplyMs;
  for (auto next = names.begin();;) {
    for (; retry && next != names.end() && sent.size() < window; ++next)
      if (!out.contains(*next)) sent.emplace_back(&*next, request(*next));
    if (sent.empty()) return retry;
    const std::string& name = *sent.front().first;
    bool stalled = false;
    const auto reply = receive(std::move(sent.front().second), &stalled);
    sent.pop_front();
    if (stalled && steady_ms() > deadline) return fail(reply.error());
    if (stalled) {
      sent.clear();
      next = names.begin();
      continue;
    }
    Result<T> result = reply ? read(name, *reply) : fail(reply.error());
    const auto is = [&](Errc code) { return !result && result.error().code == code; };
    if (is(Errc::kCancelled) || is(Errc::kLoginRefused)) return fail(result.error());
    if (is(Errc::kUnreachable) || is(Errc::kTimeout)) {
      retry = fail(result.error());
    } else {
      out.emplace(name, std::move(result));
    }
  }
}

Result<void> Admin::topic_result(const rd_kafka_topic_result_t** results, std::size_t count,
                                 const std::string& topic, const Permissions& needs) {
  for (std::size_t i = 0; i < count; ++i) {
    const auto code = rd_.topic_result_error(results[i]);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) continue;
    if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
      return fail(client_.options().missing_topic(topic));
    if (code == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS)
      return fail(Errc::kExists, fmt::format("topic '{}' already exists", topic));
    const char* const text = rd_.topic_result_error_string(results[i]);
    return fail(error_of(rd_, code, topic_name(topic), text == nullptr ? "" : text, needs));
  }
  return {};
}

Result<void> Admin::group_result(const rd_kafka_group_result_t** results, std::size_t count,
                                 const std::string& group, const Permissions& needs,
                                 GroupRecord* record) {
  for (std::size_t i = 0; i < count; ++i) {
    if (const rd_kafka_error_t* const error = rd_.group_result_error(results[i]);
        error != nullptr && rd_.error_code(error) != RD_KAFKA_RESP_ERR_NO_ERROR) {
      const auto code = rd_.error_code(error);
      if (code == RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND)
        return fail(client_.options().place().lacks("group", group));
      return fail(error_of(rd_, code, group_name(group), rd_.error_string(error), needs));
    }
    const auto* const partitions = rd_.group_result_partitions(results[i]);
    if (partitions == nullptr) continue;
    TRY(read_list(rd_, *partitions, needs));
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
  return only_result(topic_configs(Names{topic}));
}

Result<Admin::Each<Configs>> Admin::topic_configs(const Names& topics) {
  const auto request = [&](const std::string& topic) {
    return send(client_, topic_name(topic), {on_topic("DESCRIBE_CONFIGS", topic)},
                [&](const auto* options, auto* queue) {
                  auto* resource = rd_.ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.c_str());
                  rd_.DescribeConfigs(client_.handle(), &resource, 1, options, queue);
                  rd_.ConfigResource_destroy(resource);
                });
  };
  const auto read = [&](const std::string& topic, const Reply& reply) -> Result<Configs> {
    std::size_t count = 0;
    const auto* const all = rd_.DescribeConfigs_result_resources(
        rd_.event_DescribeConfigs_result(reply.event.get()), &count);
    return count == 0 ? Configs() : read_configs(client_, *all[0], topic, reply.needs);
  };
  Each<Configs> out;
  TRY(admin_request(client_, [&]() -> Result<void> {
    // librdkafka would wait for the controller before it finds that the API is missing too.
    if (!client_.lacks_controller())
      return pipeline<Configs>(topics, kPipelinedMax, out, request, read);
    const Error why{Errc::kUnsupported, 0,
                    "topic configs are not available, because the cluster names no controller"};
    client_.options().reporter.advice(why.context);
    for (const std::string& topic : topics)
      out.try_emplace(topic, fail(why));
    return {};
  }));
  return out;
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
    auto pending = send(
        client_, topic_name(topic.name), {on_topic("CREATE", topic.name), on_cluster("CREATE")},
        [&](const auto* options, auto* queue) {
          rd_.CreateTopics(client_.handle(), &raw, 1, options, queue);
        },
        try_only);
    rd_.NewTopic_destroy(raw);
    TRY_ASSIGN(const Reply reply, receive(std::move(pending)));
    std::size_t count = 0;
    const auto results =
        rd_.CreateTopics_result_topics(rd_.event_CreateTopics_result(reply.event.get()), &count);
    return topic_result(results, count, topic.name, reply.needs);
  });
}

Result<void> Admin::delete_topic(const std::string& topic) {
  return admin_change(client_, is_deleted, [&]() -> Result<void> {
    rd_kafka_DeleteTopic_t* raw = rd_.DeleteTopic_new(topic.c_str());
    auto pending = send(client_, topic_name(topic), {on_topic("DELETE", topic)},
                        [&](const auto* options, auto* queue) {
                          rd_.DeleteTopics(client_.handle(), &raw, 1, options, queue);
                        });
    rd_.DeleteTopic_destroy(raw);
    TRY_ASSIGN(const Reply reply, receive(std::move(pending)));
    std::size_t count = 0;
    const auto results =
        rd_.DeleteTopics_result_topics(rd_.event_DeleteTopics_result(reply.event.get()), &count);
    return topic_result(results, count, topic, reply.needs);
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
    auto pending = send(
        client_, topic_name(topic), {on_topic("ALTER", topic)},
        [&](const auto* options, auto* queue) {
          rd_.CreatePartitions(client_.handle(), &raw, 1, options, queue);
        },
        try_only);
    rd_.NewPartitions_destroy(raw);
    TRY_ASSIGN(const Reply reply, receive(std::move(pending)));
    std::size_t count = 0;
    const auto results = rd_.CreatePartitions_result_topics(
        rd_.event_CreatePartitions_result(reply.event.get()), &count);
    return topic_result(results, count, topic, reply.needs);
  });
}

Result<std::map<TopicPartition, Offset>> Admin::delete_records(
    const std::map<TopicPartition, Offset>& before) {
  return admin_request(client_, [&]() -> Result<std::map<TopicPartition, Offset>> {
    const Partitions list = make_list(rd_, before);
    rd_kafka_DeleteRecords_t* raw = rd_.DeleteRecords_new(list.get());
    auto pending = send(client_, "cannot delete records", {on_topics("DELETE", topics_of(*list))},
                        [&](const auto* options, auto* queue) {
                          rd_.DeleteRecords(client_.handle(), &raw, 1, options, queue);
                        });
    rd_.DeleteRecords_destroy(raw);
    TRY_ASSIGN(const Reply reply, receive(std::move(pending)));
    return read_list(
        rd_, *rd_.DeleteRecords_result_offsets(rd_.event_DeleteRecords_result(reply.event.get())),
        reply.needs);
  });
}

Result<std::map<std::string, std::string>> Admin::list_groups() {
  return admin_request(client_, [&]() -> Result<std::map<std::string, std::string>> {
    const auto ask = [&](const auto* options, auto* queue) {
      rd_.ListConsumerGroups(client_.handle(), options, queue);
    };
    TRY_ASSIGN(const Reply reply,
               receive(send(client_, "cannot list groups", {on_cluster("DESCRIBE")}, ask)));
    const auto* const result = rd_.event_ListConsumerGroups_result(reply.event.get());
    std::size_t count = 0;
    const auto* const errors = rd_.ListConsumerGroups_result_errors(result, &count);
    if (count > 0)
      return fail(error_of(rd_, rd_.error_code(errors[0]), "cannot list all groups",
                           rd_.error_string(errors[0]), reply.needs));
    std::map<std::string, std::string> out;
    const auto* const groups = rd_.ListConsumerGroups_result_valid(result, &count);
    for (std::size_t i = 0; i < count; ++i)
      out[rd_.ConsumerGroupListing_group_id(groups[i])] =
          rd_.consumer_group_state_name(rd_.ConsumerGroupListing_state(groups[i]));
    return out;
  });
}

Result<Admin::Each<GroupDescription>> Admin::describe_groups(const Names& groups) {
  const auto request = [&](const std::string& group) {
    return send(client_, group_name(group), {on_group("DESCRIBE", group)},
                [&](const auto* options, auto* queue) {
                  const char* name = group.c_str();
                  rd_.DescribeConsumerGroups(client_.handle(), &name, 1, options, queue);
                });
  };
  const auto read = [&](const std::string& group, const Reply& reply) -> Result<GroupDescription> {
    std::size_t count = 0;
    const auto* const all = rd_.DescribeConsumerGroups_result_groups(
        rd_.event_DescribeConsumerGroups_result(reply.event.get()), &count);
    if (count == 0) return GroupDescription{group, "Dead", {}};
    return read_group(rd_, *all[0], group, reply.needs);
  };
  Each<GroupDescription> out;
  TRY(admin_request(client_, [&] {
    return pipeline<GroupDescription>(groups, kPipelinedMax, out, request, read);
  }));
  return out;
}

Result<void> Admin::open_offsets_client(const std::string& group) {
  Client::Options options = client_.options();
  options.overrides = {{"group.id", group}};
  const auto intercept = [](rd_kafka_t* handle, const rd_kafka_conf_t*, void* version, char*,
                            std::size_t) {
    return load_rdkafka().value()->interceptor_add_on_request_sent(handle, "spool",
                                                                   note_offset_fetch, version);
  };
  const auto configure = [&](rd_kafka_conf_t* conf) {
    (void)rd_.conf_interceptor_add_on_new(conf, "spool", intercept, &offset_fetch_version_);
  };
  TRY_ASSIGN(offsets_client_, Client::open(Client::Role::kConsumer, std::move(options), configure));
  return {};
}

Result<void> Admin::fetch_offsets(const Names& groups,
                                  const rd_kafka_topic_partition_list_t* partitions,
                                  Each<GroupRecord>& out) {
  const auto request = [&](const std::string& group) {
    return send(*offsets_client_, group_name(group), {on_group("DESCRIBE", group)},
                [&](const auto* options, auto* queue) {
                  auto* raw = rd_.ListConsumerGroupOffsets_new(group.c_str(), partitions);
                  rd_.ListConsumerGroupOffsets(offsets_client_->handle(), &raw, 1, options, queue);
                  rd_.ListConsumerGroupOffsets_destroy(raw);
                });
  };
  const auto read = [&](const std::string& group, const Reply& reply) -> Result<GroupRecord> {
    std::size_t count = 0;
    const auto results = rd_.ListConsumerGroupOffsets_result_groups(
        rd_.event_ListConsumerGroupOffsets_result(reply.event.get()), &count);
    GroupRecord record;
    TRY(group_result(results, count, group, reply.needs, &record));
    return record;
  };
  const auto size = static_cast<std::size_t>(partitions == nullptr ? 1 : partitions->cnt);
  const auto window = std::clamp<std::size_t>(kPipelinedPartitionsMax / size, 1, kPipelinedMax);
  return admin_request(client_, [&]() -> Result<void> {
    if (!offsets_client_) TRY(open_offsets_client(*groups.begin()));
    auto done = pipeline<GroupRecord>(groups, window, out, request, read);
    // librdkafka would keep asking the coordinator that it has cached.
    if (!done && done.error().code == Errc::kUnreachable) offsets_client_.reset();
    // For an unknown group, Apache Kafka lists no offsets, but other brokers answer with an error.
    for (auto& [group, record] : out)
      if (!record && record.error().code == Errc::kNotFound) record = GroupRecord();
    return done;
  });
}

Result<Admin::Each<GroupRecord>> Admin::group_offsets(const Names& groups) {
  Each<GroupRecord> out;
  if (groups.empty()) return out;
  TRY(fetch_offsets(groups, nullptr, out));
  if (offset_fetch_version_ >= kOffsetFetchOfKafka24) return out;
  TRY_ASSIGN(const Metadata cluster, client_.metadata(std::nullopt));
  const Partitions all = make_list(rd_, cluster.topics.size());
  for (const TopicMeta& topic : cluster.topics)
    for (const PartitionMeta& p : topic.partitions)
      (void)rd_.topic_partition_list_add(all.get(), topic.name.c_str(), p.id.value());
  if (all->cnt == 0) return out;
  std::erase_if(out,
                [](const auto& group) { return group.second && group.second->offsets.empty(); });
  TRY(fetch_offsets(groups, all.get(), out));
  return out;
}

Admin::Each<void> Admin::set_group_offsets(
    const std::map<std::string, std::vector<OffsetChange>>& offsets) {
  const auto request = [&](const std::string& group) -> Result<Pending> {
    const Partitions list = make_list(rd_, offsets.at(group).size());
    for (const OffsetChange& c : offsets.at(group)) {
      auto* const p =
          rd_.topic_partition_list_add(list.get(), c.at.topic.c_str(), c.at.partition.value());
      p->offset = c.offset->value();
      if (c.metadata.empty()) continue;
      p->metadata = std::malloc(c.metadata.size());  // the list frees it
      if (p->metadata == nullptr) return fail(Errc::kIo, "out of memory");
      p->metadata_size = c.metadata.copy(static_cast<char*>(p->metadata), c.metadata.size());
    }
    return send(client_, group_name(group),
                {on_group("READ", group), on_topics("READ", topics_of(*list))},
                [&](const auto* options, auto* queue) {
                  auto* raw = rd_.AlterConsumerGroupOffsets_new(group.c_str(), list.get());
                  rd_.AlterConsumerGroupOffsets(client_.handle(), &raw, 1, options, queue);
                  rd_.AlterConsumerGroupOffsets_destroy(raw);
                });
  };
  const auto read = [&](const std::string& group, const Reply& reply) {
    std::size_t count = 0;
    const auto results = rd_.AlterConsumerGroupOffsets_result_groups(
        rd_.event_AlterConsumerGroupOffsets_result(reply.event.get()), &count);
    return group_result(results, count, group, reply.needs);
  };
  Names groups;
  for (const auto& [group, changes] : offsets)
    groups.insert(group);
  Each<void> out;
  const auto done = admin_request(
      client_, [&] { return pipeline<void>(groups, kPipelinedMax, out, request, read); });
  for (const std::string& group : groups)
    out.try_emplace(group, done);  // the others have changed all the same
  return out;
}

Result<void> Admin::require_version(const std::string& group, std::int16_t offset_fetch,
                                    std::string_view otherwise) {
  if (offset_fetch_version_ == INT16_MAX) TRY(group_offsets({group}));
  if (offset_fetch_version_ >= offset_fetch) return {};
  return fail(Errc::kUnsupported, fmt::format("{}: {}", group_name(group), otherwise));
}

Result<void> Admin::delete_group_offsets(const std::string& group,
                                         const std::vector<TopicPartition>& partitions) {
  TRY(require_version(group, kOffsetFetchOfKafka24, "deleting offsets needs Kafka 2.4"));
  return admin_request(client_, [&]() -> Result<void> {
    const Partitions list = make_list(rd_, partitions.size());
    for (const TopicPartition& at : partitions)
      (void)rd_.topic_partition_list_add(list.get(), at.topic.c_str(), at.partition.value());
    rd_kafka_DeleteConsumerGroupOffsets_t* raw =
        rd_.DeleteConsumerGroupOffsets_new(group.c_str(), list.get());
    auto pending = send(client_, group_name(group),
                        {on_group("DELETE", group), on_topics("READ", topics_of(*list))},
                        [&](const auto* options, auto* queue) {
                          rd_.DeleteConsumerGroupOffsets(client_.handle(), &raw, 1, options, queue);
                        });
    rd_.DeleteConsumerGroupOffsets_destroy(raw);
    TRY_ASSIGN(const Reply reply, receive(std::move(pending)));
    std::size_t count = 0;
    const auto results = rd_.DeleteConsumerGroupOffsets_result_groups(
        rd_.event_DeleteConsumerGroupOffsets_result(reply.event.get()), &count);
    return group_result(results, count, group, reply.needs);
  });
}

Result<void> Admin::delete_group(const std::string& group) {
  TRY(require_version(group, kOffsetFetchOfKafka20, "deleting a group needs Kafka 2.0"));
  return admin_change(client_, is_deleted, [&]() -> Result<void> {
    rd_kafka_DeleteGroup_t* raw = rd_.DeleteGroup_new(group.c_str());
    auto pending = send(client_, group_name(group), {on_group("DELETE", group)},
                        [&](const auto* options, auto* queue) {
                          rd_.DeleteGroups(client_.handle(), &raw, 1, options, queue);
                        });
    rd_.DeleteGroup_destroy(raw);
    TRY_ASSIGN(const Reply reply, receive(std::move(pending)));
    std::size_t count = 0;
    const auto results =
        rd_.DeleteGroups_result_groups(rd_.event_DeleteGroups_result(reply.event.get()), &count);
    return group_result(results, count, group, reply.needs);
  });
}

}  // namespace spool::remote
