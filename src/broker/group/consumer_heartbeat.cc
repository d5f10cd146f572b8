// ConsumerGroupHeartbeat: validation, fencing, joining and leaving.

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "broker/group/consumer_group.h"

namespace spool::broker {

using kafka::ErrorCode;

namespace {

constexpr std::chrono::milliseconds kGroupRegexRefresh{1000};

/// Why the request is invalid; empty if it is valid.
std::string_view heartbeat_defect(const ConsumerHeartbeatEvent& event) {
  const auto blank = [](std::string_view text) {
    return text.find_first_not_of(" \t\r\n") == std::string_view::npos;
  };
  const bool joins = event.member_epoch == 0;
  if (blank(event.member_id) && (event.version > 0 || !joins)) return "MemberId can't be empty.";
  if (blank(event.group_id)) return "GroupId can't be empty.";
  if (event.instance_id && blank(*event.instance_id)) return "InstanceId can't be empty.";
  if (event.rack_id && blank(*event.rack_id)) return "RackId can't be empty.";
  if (std::max({event.group_id.size(), event.member_id.size(), event.regex.value_or("").size(),
                event.instance_id.value_or("").size()}) > kClassicStringMax)
    return "Ids and regular expressions are limited to 32767 bytes.";
  if (event.member_epoch < kStaticLeaveEpoch) return "MemberEpoch is invalid.";
  if (event.member_epoch == kStaticLeaveEpoch && !event.instance_id)
    return "InstanceId can't be null.";
  if (!joins) return {};
  if (event.rebalance_timeout_ms < 0) return "RebalanceTimeoutMs is required to join.";
  if (!event.owned || !event.owned->empty()) return "TopicPartitions must be empty to join.";
  if (!event.topics && !event.regex)
    return "SubscribedTopicNames or SubscribedTopicRegex is required to join.";
  return {};
}

/// A member that missed a response repeats its previous epoch. That is safe if it claims no
/// partition that may have another owner by now.
bool missed_response(const ConsumerMemberAssignment& current, const ConsumerHeartbeatEvent& event) {
  return event.member_epoch < current.epoch && event.member_epoch == current.previous_epoch &&
         event.owned &&
         !any_partition(
             *event.owned,
             [&](const Uuid& topic, std::int32_t index) {
               return !includes_partition(current.assigned, topic, index) &&
                      !includes_partition(current.revoking, topic, index);
             });
}

ConsumerMemberMetadata with_heartbeat(ConsumerMemberMetadata metadata,
                                      const ConsumerHeartbeatEvent& event) {
  // A join states the whole subscription, whatever the previous process of a static member had.
  const bool joins = event.member_epoch == 0;
  if (joins || event.topics) metadata.topics = event.topics.value_or(TopicNameSet());
  if (joins || event.regex) metadata.regex = event.regex.value_or("");
  if (joins || event.assignor) metadata.assignor = event.assignor;
  if (event.rack_id) metadata.rack_id = event.rack_id;
  if (event.rebalance_timeout_ms >= 0) metadata.rebalance_timeout_ms = event.rebalance_timeout_ms;
  metadata.client_id = event.client_id;
  metadata.client_host = event.client_host;
  metadata.classic.reset();
  return metadata;
}

}  // namespace

HeartbeatError HeartbeatError::group_full(std::size_t max_size) {
  return {ErrorCode::kGroupMaxSizeReached,
          fmt::format("The group has reached group.consumer.max.size ({}).", max_size)};
}

ConsumerHeartbeatReply HeartbeatError::reply(GroupToken token) const {
  ConsumerHeartbeatReply out;
  out.token = token;
  out.error = code;
  out.message = message;
  return out;
}

std::optional<HeartbeatError> validate_heartbeat(const ConsumerHeartbeatEvent& event,
                                                 const ConsumerGroupConfig& config) {
  if (const std::string_view defect = heartbeat_defect(event); !defect.empty())
    return HeartbeatError{ErrorCode::kInvalidRequest, std::string(defect)};
  if (event.assignor && std::ranges::count(config.assignors, *event.assignor) == 0)
    return HeartbeatError{
        ErrorCode::kUnsupportedAssignor,
        fmt::format("ServerAssignor {} is not supported. Supported assignors: {}.",
                    event.assignor->substr(0, 200), fmt::join(config.assignors, ", "))};
  return std::nullopt;
}

std::optional<HeartbeatError> ConsumerGroup::check_heartbeat(
    const ConsumerHeartbeatEvent& event) const {
  if (event.member_epoch == 0 && !members_.contains(event.member_id)) {
    if (!has_room(event.member_id, event.instance_id))
      return HeartbeatError::group_full(config_.max_size);
    if (!event.instance_id || !statics_.contains(*event.instance_id)) return std::nullopt;
    // A static classic member does not announce that it leaves.
    const Member& holder = members_.at(statics_.at(*event.instance_id));
    if (holder.current.epoch == kStaticLeaveEpoch || holder.metadata.classic) return std::nullopt;
    return HeartbeatError{ErrorCode::kUnreleasedInstanceId,
                          "Another member has this instance id and has not left the group."};
  }
  const ErrorCode error = check_member(event.member_id, event.instance_id);
  if (error == ErrorCode::kFencedInstanceId)
    return HeartbeatError{error, "Another member has taken over this instance id."};
  if (error != ErrorCode::kNone) return HeartbeatError{error, "The member is not in the group."};
  const ConsumerMemberAssignment& current = members_.at(event.member_id).current;
  if (event.member_epoch <= 0 || event.member_epoch == current.epoch ||
      missed_response(current, event))
    return std::nullopt;
  return HeartbeatError{ErrorCode::kFencedMemberEpoch,
                        fmt::format("The member sent epoch {}, but its epoch is {}. It must give "
                                    "up its partitions and rejoin.",
                                    event.member_epoch, current.epoch)};
}

void ConsumerGroup::resolve_regex(const GroupTurn& turn, const Member& member,
                                  const ConsumerHeartbeatEvent& event) {
  const std::string& text = member.metadata.regex;
  if (text.empty() || !event.resolve_regex) return;
  const auto [it, added] = regexes_.try_emplace(text);
  Regex& regex = it->second;
  if (!added) {
    if (turn.now < regex.refresh_at) return;
    // Always the same member: with different ACLs, the result would otherwise alternate.
    const auto first = std::ranges::find_if(members_, [&](const auto& entry) {
      return entry.second.metadata.regex == text && entry.second.current.epoch >= 0;
    });
    if (first != members_.end() && &first->second != &member) return;
  }
  regex.refresh_at = turn.now + kGroupRegexRefresh;
  TopicNameSet topics = event.resolve_regex(text);
  if (topics != regex.topics) target_stale_ = true;
  regex.topics = std::move(topics);
}

void ConsumerGroup::depart(GroupTurn& turn, const ConsumerHeartbeatEvent& event) {
  if (event.member_epoch == kLeaveEpoch) {
    drop(members_.find(event.member_id));
  } else {
    // Its partitions stay reserved until the session expires.
    Member& member = members_.at(event.member_id);
    ConsumerMemberAssignment away;
    away.epoch = kStaticLeaveEpoch;
    away.assigned = member.current.assigned;
    set_current(member, std::move(away));
    member.rebalance_deadline.reset();
  }
  update_target(turn);
}

void ConsumerGroup::consumer_heartbeat(GroupTurn& turn, const ConsumerHeartbeatEvent& event,
                                       ConsumerGroupConfig config) {
  config_ = std::move(config);
  if (const auto error = check_heartbeat(event)) return respond(turn, error->reply(event.token));
  const std::string id = event.member_id.empty() ? turn.new_uuid() : event.member_id;
  ConsumerHeartbeatReply reply;
  reply.token = event.token;
  reply.member_id = id;
  if (event.member_epoch < 0) {
    depart(turn, event);
    reply.member_epoch = event.member_epoch;
    return respond(turn, std::move(reply));
  }
  Member& member = enroll(id, event.instance_id);
  set_metadata(member, with_heartbeat(member.metadata, event));
  resolve_regex(turn, member, event);
  update_target(turn);
  // Clients send every field after an error.
  const bool full = event.rebalance_timeout_ms >= 0 && (event.topics || event.regex) && event.owned;
  if (full || event.member_epoch != member.current.epoch) member.resend_assignment = true;
  reconcile(turn, member, event.member_epoch, trusted_report(turn, member, event));
  arm_session(turn, member);
  reply.member_epoch = member.current.epoch;
  reply.heartbeat_interval_ms = static_cast<std::int32_t>(config_.heartbeat_interval.count());
  // After a timeout librdkafka sends an ordinary heartbeat, so only a report proves delivery.
  if (std::exchange(member.resend_assignment, false) || member.reported != member.current.assigned)
    reply.assignment = member.current.assigned;
  respond(turn, std::move(reply));
}

}  // namespace spool::broker
