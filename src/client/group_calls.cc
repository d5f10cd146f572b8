#include "client/group_calls.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include <fmt/format.h>

#include "base/clock.h"
#include "group/commit_witness.h"
#include "protocol/messages/consumer_groups.h"
#include "protocol/messages/coordinator.h"
#include "protocol/messages/group_admin.h"
#include "protocol/messages/groups.h"
#include "protocol/messages/offsets.h"

namespace spool::client {

using kafka::ErrorCode;

namespace {

/// The last version of OffsetCommit that names topics.
constexpr std::int16_t kCommitByName = 9;
constexpr std::int16_t kCommitWithRetention = 4;
/// The last version of OffsetFetch for a single group.
constexpr std::int16_t kFetchOneGroup = 7;
constexpr std::int64_t kLongRetentionMs = std::int64_t{3653} * 24 * 3'600'000;
constexpr std::chrono::milliseconds kElsewherePause{20};

/// DescribeGroups reports a group of the consumer protocol as Dead.
Result<void> add_consumer_groups(Connection& server, std::vector<ToldGroup>& groups) {
  std::vector<std::string> names;
  for (const ToldGroup& group : groups)
    if (group.state == "Dead") names.push_back(group.name);
  TRY_ASSIGN(const auto described, describe_consumer_groups(server, names));
  for (const ToldGroup& group : described)
    if (const auto dead = std::ranges::find(groups, group.name, &ToldGroup::name);
        dead != groups.end())
      *dead = group;
  return {};
}

/// Returns the request, which borrows the arguments. Nothing is sent if it has no topics.
Result<kafka::OffsetCommitRequest> send_commit(Connection& server, const Committing& who,
                                               const std::vector<OffsetChange>& changes,
                                               const TopicId& id,
                                               std::optional<std::int64_t> retention_ms) {
  kafka::OffsetCommitRequest request;
  request.group_id = who.group;
  request.generation_id_or_member_epoch = who.generation;
  request.member_id = who.member_id;
  request.retention_time_ms = retention_ms.value_or(-1);
  std::map<std::string, std::size_t> places;
  bool by_id = true;
  for (const OffsetChange& c : changes) {
    if (!c.offset) continue;
    const auto [place, is_new] = places.try_emplace(c.at.topic, request.topics.size());
    if (is_new) {
      const auto known = id(c.at.topic);
      by_id = by_id && known;
      request.topics.push_back({known.value_or(Uuid()), c.at.topic, {}});
    }
    request.topics[place->second].partitions.push_back(
        {c.at.partition.value(), c.offset->value(), c.leader_epoch.value(), c.metadata});
  }
  if (request.topics.empty()) return request;
  TRY(server.send(request, retention_ms ? kCommitWithRetention : by_id ? kNewest : kCommitByName));
  return request;
}

Result<ErrorCode> receive_commit(Connection& server, const kafka::OffsetCommitRequest& request,
                                 TopicPartition* at) {
  if (request.topics.empty()) return ErrorCode::kNone;
  TRY_ASSIGN(const auto told, server.receive<kafka::OffsetCommitResponse>());
  for (std::size_t t = 0; t < told.topics.size() && t < request.topics.size(); ++t)
    for (const auto& p : told.topics[t].partitions) {
      if (p.error_code == ErrorCode::kNone) continue;
      *at = {std::string(request.topics[t].name), PartitionId(p.partition_index)};
      return p.error_code;
    }
  return ErrorCode::kNone;
}

Result<void> send_fetch(Connection& server, const std::string& group, bool stable) {
  kafka::OffsetFetchRequest request;
  request.group_id = group;
  request.topics.reset();
  request.require_stable =
      stable && server.version_of(kafka::ApiKey::kOffsetFetch) >= kFetchOneGroup;
  return server.send(request, kFetchOneGroup);
}

Result<std::map<TopicPartition, OffsetValue>> receive_fetch(Connection& server) {
  TRY_ASSIGN(const auto told, server.receive<kafka::OffsetFetchResponse>());
  std::map<TopicPartition, OffsetValue> out;
  for (const auto& topic : told.topics)
    for (const auto& p : topic.partitions) {
      if (p.error_code != ErrorCode::kNone || p.committed_offset < 0) continue;
      OffsetValue& value = out[{std::string(topic.name), PartitionId(p.partition_index)}];
      value.offset = Offset(p.committed_offset);
      value.metadata = p.metadata.value_or("");
    }
  return out;
}

}  // namespace

Result<void> find_coordinator(Connection& server, std::int8_t kind, const std::string& key) {
  kafka::FindCoordinatorRequest request;
  request.key = key;
  request.key_type = kind;
  request.coordinator_keys.emplace_back(key);
  TRY(server.call<kafka::FindCoordinatorResponse>(request));
  return {};
}

Result<ErrorCode> ask_coordinator(Connection& server, std::int8_t kind, const std::string& key,
                                  const std::function<Result<ErrorCode>()>& ask) {
  TRY_ASSIGN(ErrorCode code, ask());
  if (code != ErrorCode::kNotCoordinator) return code;
  TRY(find_coordinator(server, kind, key));
  const std::int64_t end = steady_ms() + kElsewhereMs;
  while ((code == ErrorCode::kNotCoordinator || code == ErrorCode::kCoordinatorLoadInProgress) &&
         steady_ms() < end) {
    std::this_thread::sleep_for(kElsewherePause);
    TRY_ASSIGN(code, ask());
  }
  return code;
}

Result<ErrorCode> commit_offsets(Connection& server, const Committing& who,
                                 const std::vector<OffsetChange>& changes, const TopicId& id,
                                 TopicPartition* at) {
  TRY_ASSIGN(const auto request, send_commit(server, who, changes, id, std::nullopt));
  return receive_commit(server, request, at);
}

Result<std::map<TopicPartition, OffsetValue>> fetch_offsets(Connection& server,
                                                            const std::string& group) {
  TRY(send_fetch(server, group, false));
  return receive_fetch(server);
}

bool is_stored(const OffsetChange& commit, const std::map<TopicPartition, OffsetValue>& stored) {
  const auto found = stored.find(commit.at);
  return found != stored.end() && found->second.offset == commit.offset &&
         found->second.metadata == without_witness(commit.metadata);
}

Result<std::vector<ErrorCode>> retain_offsets(Connection& server,
                                              std::vector<RepeatedCommit> commits) {
  for (const auto& [who, offsets] : commits)
    if (who.generation < 0) TRY(send_fetch(server, who.group, true));
  for (auto& [who, offsets] : commits) {
    if (who.generation >= 0) continue;
    TRY_ASSIGN(const auto stored, receive_fetch(server));
    std::erase_if(offsets, [&](const OffsetChange& own) { return !is_stored(own, stored); });
  }
  const auto no_id = [](const std::string& /*topic*/) { return std::optional<Uuid>(); };
  std::vector<kafka::OffsetCommitRequest> requests;
  for (const auto& [who, offsets] : commits) {
    TRY_ASSIGN(requests.emplace_back(), send_commit(server, who, offsets, no_id, kLongRetentionMs));
  }
  std::vector<ErrorCode> out;
  TopicPartition refused;
  for (const kafka::OffsetCommitRequest& request : requests) {
    TRY_ASSIGN(out.emplace_back(), receive_commit(server, request, &refused));
  }
  return out;
}

Result<ErrorCode> delete_offsets(Connection& server, const std::string& group,
                                 const std::vector<OffsetChange>& changes) {
  kafka::OffsetDeleteRequest request;
  request.group_id = group;
  std::map<std::string, std::size_t> places;
  for (const OffsetChange& c : changes) {
    if (c.offset) continue;
    const auto [place, is_new] = places.try_emplace(c.at.topic, request.topics.size());
    if (is_new) request.topics.push_back({c.at.topic, {}});
    request.topics[place->second].partitions.push_back({c.at.partition.value()});
  }
  if (request.topics.empty()) return ErrorCode::kNone;
  TRY_ASSIGN(const auto told, server.call<kafka::OffsetDeleteResponse>(request));
  if (told.error_code != ErrorCode::kNone) return told.error_code;
  for (const auto& t : told.topics)
    for (const auto& p : t.partitions)
      if (p.error_code != ErrorCode::kNone) return p.error_code;
  return ErrorCode::kNone;
}

Result<ErrorCode> delete_group(Connection& server, const std::string& group) {
  kafka::DeleteGroupsRequest request;
  request.groups_names.push_back(group);
  TRY_ASSIGN(const auto told, server.call<kafka::DeleteGroupsResponse>(request));
  return told.results.empty() ? ErrorCode::kUnknownServerError : told.results.front().error_code;
}

Result<std::vector<ToldGroup>> describe_groups(Connection& server,
                                               const std::vector<std::string>& names) {
  std::vector<ToldGroup> out;
  if (names.empty()) return out;
  kafka::DescribeGroupsRequest request;
  request.groups.assign(names.begin(), names.end());
  kafka::DescribeGroupsResponse told;
  const auto ask = [&]() -> Result<ErrorCode> {
    TRY_ASSIGN(told, server.call<kafka::DescribeGroupsResponse>(request));
    return told.groups.empty() ? ErrorCode::kNone : told.groups.front().error_code;
  };
  TRY(ask_coordinator(server, kafka::kGroupKey, names.front(), ask));
  for (const auto& g : told.groups) {
    if (g.error_code != ErrorCode::kNone && g.error_code != ErrorCode::kGroupIdNotFound)
      return fail(local_group_error(g.error_code, g.group_id, g.error_message.value_or("")));
    ToldGroup& group = out.emplace_back();
    group.name = g.group_id;
    group.state = g.group_state;
    for (const auto& m : g.members) {
      ToldMember& member = group.members.emplace_back();
      member.member_id = m.member_id;
      member.client_id = m.client_id;
      member.host = m.client_host;
      if (g.protocol_type != kConsumerProtocol) continue;
      // Only a stable group tells them.
      if (auto share = decode_share(as_text(m.member_assignment))) member.share = std::move(*share);
      if (m.member_metadata.empty()) continue;
      if (const auto topics = decode_subscription(as_text(m.member_metadata)))
        for (const std::string& topic : *topics)
          member.share[topic];
    }
  }
  TRY(add_consumer_groups(server, out));
  return out;
}

Result<std::vector<std::string>> member_client_ids(Connection& server, const std::string& group) {
  TRY_ASSIGN(const auto groups, describe_groups(server, {group}));
  std::vector<std::string> out;
  for (const ToldGroup& described : groups)
    for (const ToldMember& member : described.members)
      out.push_back(member.client_id);
  return out;
}

Result<std::vector<ToldGroup>> describe_consumer_groups(Connection& server,
                                                        const std::vector<std::string>& names) {
  std::vector<ToldGroup> out;
  if (names.empty() || server.version_of(kafka::ApiKey::kConsumerGroupDescribe) < 0) return out;
  kafka::ConsumerGroupDescribeRequest request;
  request.group_ids.assign(names.begin(), names.end());
  TRY_ASSIGN(const auto reply, server.call<kafka::ConsumerGroupDescribeResponse>(request));
  for (const auto& g : reply.groups) {
    if (g.error_code == ErrorCode::kGroupIdNotFound ||
        g.error_code == ErrorCode::kUnsupportedVersion)
      continue;
    if (g.error_code != ErrorCode::kNone)
      return fail(kafka::local_error_of(g.error_code, fmt::format("group '{}'", g.group_id),
                                        g.error_message.value_or("")));
    out.push_back({std::string(g.group_id), std::string(g.group_state), {}});
    for (const auto& m : g.members) {
      ToldMember& member = out.back().members.emplace_back();
      member.member_id = m.member_id;
      member.client_id = m.client_id;
      member.host = m.client_host;
      for (const std::string_view topic : m.subscribed_topic_names)
        member.share[std::string(topic)];
      for (const auto& topic : m.assignment.topic_partitions)
        member.share[std::string(topic.topic_name)] = topic.partitions;
    }
  }
  return out;
}

Result<ErrorCode> remove_members(Connection& server, const std::string& group) {
  TRY_ASSIGN(const auto groups, describe_groups(server, {group}));
  if (groups.empty() || groups.front().members.empty()) return ErrorCode::kNone;
  kafka::LeaveGroupRequest request;
  request.group_id = group;
  for (const ToldMember& m : groups.front().members)
    request.members.push_back({m.member_id, std::nullopt, "the group's offsets are being reset"});
  TRY_ASSIGN(const auto told, server.call<kafka::LeaveGroupResponse>(request));
  return told.error_code;  // a member that is gone already is none to remove
}

Result<std::vector<std::string>> list_groups(Connection& server) {
  TRY_ASSIGN(const auto told, server.call<kafka::ListGroupsResponse>(kafka::ListGroupsRequest{}));
  if (told.error_code != ErrorCode::kNone)
    return fail(kafka::local_error_of(told.error_code, "the groups"));
  std::vector<std::string> out;
  for (const auto& g : told.groups)
    out.emplace_back(g.group_id);
  return out;
}

Error local_group_error(ErrorCode code, std::string_view group, std::string_view message) {
  if (code == ErrorCode::kNotCoordinator)
    message =
        "another node is the coordinator, which only a Kafka client or a newly started spool "
        "command can reach";
  return kafka::local_error_of(code, fmt::format("group '{}'", group), message);
}

}  // namespace spool::client
