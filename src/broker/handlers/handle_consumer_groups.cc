// Groups of the consumer protocol (KIP-848): ConsumerGroupHeartbeat and ConsumerGroupDescribe.

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/group/group_service.h"
#include "broker/handlers/handlers.h"
#include "broker/name_pattern.h"
#include "broker/security/access.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;
using ConsumerDescribe = kafka::ConsumerGroupDescribeResponse;

ConsumerHeartbeatEvent heartbeat_event(const Context& context,
                                       const kafka::ConsumerGroupHeartbeatRequest& request) {
  ConsumerHeartbeatEvent event;
  event.version = context.header.api_version;
  event.group_id = request.group_id;
  event.member_id = request.member_id;
  event.member_epoch = request.member_epoch;
  event.instance_id = request.instance_id;
  event.rack_id = request.rack_id;
  event.client_id = *context.client_id;
  event.client_host = member_host(*context.connection);
  event.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (const auto& names = request.subscribed_topic_names)
    event.topics.emplace(names->begin(), names->end());
  event.regex = request.subscribed_topic_regex;
  event.assignor = request.server_assignor;
  if (request.topic_partitions) {
    PartitionsById& owned = event.owned.emplace();
    for (const auto& topic : *request.topic_partitions)
      for (const std::int32_t partition : topic.partitions)
        owned[topic.topic_id].insert(partition);
  }
  return event;
}

/// The names of the assigned topics that still exist. A member may be revoking a topic that nobody
/// subscribes to any more.
void name_assigned_topics(Broker& broker, ConsumerGroupDescription& group) {
  group.topic_names.clear();
  for (const auto& [member_id, member] : group.value.members)
    for (const PartitionsById* topics : {&member.current.assigned, &member.target})
      for (const auto& [id, partitions] : *topics)
        if (const TopicPtr topic = broker.topics().find(id))
          group.topic_names.try_emplace(id, topic->info.name);
}

ConsumerDescribe::Assignment described_assignment(const ConsumerGroupDescription& group,
                                                  const PartitionsById& topics) {
  ConsumerDescribe::Assignment out;
  for (const auto& [id, partitions] : topics)
    if (const auto name = group.topic_names.find(id); name != group.topic_names.end())
      out.topic_partitions.push_back({id, name->second, {partitions.begin(), partitions.end()}});
  return out;
}

/// `row` borrows from `group`.
void describe_consumer_group(const Context& context, ConsumerGroupDescription& group,
                             ConsumerDescribe::Group& row) {
  name_assigned_topics(context.broker, group);
  for (const auto& [id, name] : group.topic_names) {
    row.error_code = denial(context, right::kDescribeTopic, name);
    if (row.error_code == ErrorCode::kNone) continue;
    row.error_message = "the group consumes a topic that the client may not describe";
    return;
  }
  row.group_state = group_state_name(group.state);
  row.group_epoch = group.value.epoch;
  row.assignment_epoch = group.value.assignment_epoch;
  row.assignor_name = group.assignor;
  for (const auto& [id, member] : group.value.members) {
    const ConsumerMemberMetadata& metadata = member.metadata;
    ConsumerDescribe::Member& out = row.members.emplace_back();
    out.member_id = id;
    out.instance_id = metadata.instance_id;
    out.rack_id = metadata.rack_id;
    out.member_epoch = member.current.epoch;
    out.client_id = metadata.client_id;
    out.client_host = metadata.client_host;
    out.subscribed_topic_names.assign(metadata.topics.begin(), metadata.topics.end());
    out.subscribed_topic_regex = metadata.regex;
    out.assignment = described_assignment(group, member.current.assigned);
    out.target_assignment = described_assignment(group, member.target);
    out.member_type = metadata.classic ? 0 : 1;
  }
}

}  // namespace

void handle(const Context& context, const kafka::ConsumerGroupHeartbeatRequest& request) {
  const auto reject = [&](ErrorCode error, std::optional<std::string_view> message = {}) {
    kafka::ConsumerGroupHeartbeatResponse out;
    out.error_code = error;
    out.error_message = message;
    context.reply(out);
  };
  const auto protocols = context.broker.settings().list("group.coordinator.rebalance.protocols");
  if (std::ranges::find(protocols, "consumer") == protocols.end())
    return reject(ErrorCode::kUnsupportedVersion,
                  "the broker's group.coordinator.rebalance.protocols disables the consumer "
                  "protocol; set group.protocol=classic");
  if (request.subscribed_topic_names)
    for (const std::string_view name : *request.subscribed_topic_names)
      if (!authorized(context, right::kDescribeTopic, name))
        return reject(ErrorCode::kTopicAuthorizationFailed, kDeniedMessage);
  if (const ErrorCode error = context.broker.groups().here(); error != ErrorCode::kNone)
    return reject(error);
  if (request.subscribed_topic_regex)
    if (const auto pattern = compile_name_pattern(*request.subscribed_topic_regex); !pattern)
      return reject(ErrorCode::kInvalidRegularExpression, pattern.error().message());
  context.broker.groups().consumer_heartbeat(context, heartbeat_event(context, request));
}

void handle(const Context& context, const kafka::ConsumerGroupDescribeRequest& request) {
  std::vector<std::string> names(request.group_ids.begin(), request.group_ids.end());
  context.broker.groups().run(
      [context, names = std::move(names), operations = request.include_authorized_operations](
          Groups& groups, GroupTime, GroupActions&) {
        ConsumerDescribe out;
        std::deque<ConsumerGroupDescription> keep;  // the response borrows from them
        const ErrorCode here = context.broker.groups().here();
        for (const std::string& name : names) {
          auto& row = out.groups.emplace_back();
          row.group_id = name;
          row.error_code = denial(context, right::kDescribeGroup, name,
                                  name.empty() ? ErrorCode::kInvalidGroupId : here);
          if (row.error_code != ErrorCode::kNone) continue;
          if (auto found = groups.describe_consumer(name)) {
            describe_consumer_group(context, keep.emplace_back(std::move(*found)), row);
          } else {
            row.error_code = ErrorCode::kGroupIdNotFound;
            row.error_message = "the group does not exist or uses the classic protocol";
          }
          if (operations && row.error_code == ErrorCode::kNone)
            row.authorized_operations = authorized_operations(context, right::Type::kGroup, name);
        }
        context.reply(out);
      });
}

}  // namespace spool::broker
