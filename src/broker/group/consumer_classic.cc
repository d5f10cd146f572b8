// Classic members of a consumer group, and conversion between the two group types.
//
// The member epoch serves as the generation. JoinGroup reports the owned partitions and reconciles,
// SyncGroup returns the assignment, and Heartbeat asks for a rejoin when there is a step to take.
// No member is the leader.

#include <algorithm>

#include "base/check.h"
#include "broker/group/consumer_group.h"
#include "protocol/messages/consumer_protocol.h"

namespace spool::broker {

using kafka::ErrorCode;

namespace {

/// Omits topics that do not exist.
PartitionsById partitions_by_id(const GroupLookups& lookups, const auto& by_name) {
  PartitionsById out;
  for (const auto& entry : by_name)
    if (const auto topic = lookups.topic(entry.topic); topic && !entry.partitions.empty())
      out[topic->id].insert(entry.partitions.begin(), entry.partitions.end());
  return out;
}

struct ClassicSubscriber {
  ConsumerMemberMetadata metadata;
  PartitionsById owned;
};

/// `from` is a JoinEvent or a GroupMemberValue. None if the subscription is malformed.
std::optional<ClassicSubscriber> classic_subscriber(const GroupLookups& lookups, const auto& from,
                                                    const std::vector<GroupProtocol>& protocols) {
  if (protocols.empty()) return std::nullopt;
  const auto subscription = kafka::read_subscription(as_bytes(protocols.front().metadata));
  if (!subscription) return std::nullopt;
  ClassicSubscriber out;
  out.owned = partitions_by_id(lookups, subscription->owned_partitions);
  ConsumerMemberMetadata& metadata = out.metadata;
  metadata.instance_id = from.instance_id;
  if (!subscription->rack_id.value_or("").empty()) metadata.rack_id = subscription->rack_id;
  metadata.client_id = from.client_id;
  metadata.client_host = from.client_host;
  for (const std::string_view topic : subscription->topics)
    metadata.topics.emplace(topic);
  metadata.rebalance_timeout_ms =
      from.rebalance_timeout_ms < 0 ? from.session_timeout_ms : from.rebalance_timeout_ms;
  ConsumerMemberMetadata::Classic classic{from.session_timeout_ms, {}};
  for (const GroupProtocol& protocol : protocols)
    classic.protocols.emplace_back(protocol.name, protocol.metadata);
  metadata.classic = std::move(classic);
  return out;
}

/// Null if the member does not support `protocol`.
const std::string* classic_subscription(const ConsumerMemberMetadata& metadata,
                                        std::string_view protocol) {
  if (metadata.classic)
    for (const auto& [name, bytes] : metadata.classic->protocols)
      if (name == protocol) return &bytes;
  return nullptr;
}

/// None if the assignment is malformed, or has user data that a custom assignor would miss.
std::optional<PartitionsById> convertible_assignment(const GroupLookups& lookups,
                                                     std::string_view protocol,
                                                     std::string_view bytes) {
  const auto assignment = kafka::read_assignment(as_bytes(bytes));
  if (!assignment) return std::nullopt;
  const bool standard = protocol == "range" || protocol == "roundrobin" || protocol == "sticky" ||
                        protocol == "cooperative-sticky";
  if (!standard && assignment->user_data && !assignment->user_data->empty()) return std::nullopt;
  return partitions_by_id(lookups, assignment->assigned_partitions);
}

HeartbeatError upgrade_refused(const std::string& reason) {
  return {ErrorCode::kGroupIdNotFound,
          "Cannot upgrade the classic group to a consumer group: " + reason + "."};
}

}  // namespace

std::variant<ConsumerGroupValue, HeartbeatError> ConsumerGroup::upgrade(
    const GroupTurn& turn, const Group& classic, const ConsumerHeartbeatEvent& event) {
  const GroupValue from = classic.value();
  ConsumerGroupValue out;
  out.epoch = out.assignment_epoch = from.generation;
  if (from.members.empty()) return out;
  const ConsumerGroupConfig config = turn.lookups.config(event.group_id);
  if (!config.upgrade) return upgrade_refused("group.consumer.migration.policy does not allow it");
  if (from.protocol_type != kConsumerGroupType)
    return upgrade_refused("its members are not consumers");
  // An interrupted rebalance continues in a new epoch.
  if (classic.state() != GroupState::kStable) --out.assignment_epoch;
  std::size_t size = from.members.size() + 1;
  for (const GroupMemberValue& m : from.members) {
    if (m.instance_id && m.instance_id == event.instance_id) --size;
    auto subscriber = classic_subscriber(turn.lookups, m, classic.protocols(m.member_id));
    if (!subscriber) return upgrade_refused("a member has a malformed subscription");
    const auto assigned =
        m.assignment.empty()
            ? PartitionsById()
            : convertible_assignment(turn.lookups, from.protocol.value_or(""), m.assignment);
    if (!assigned) return upgrade_refused("it uses a custom assignor");
    ConsumerMemberValue& member = out.members[m.member_id];
    member.metadata = std::move(subscriber->metadata);
    member.current.epoch = member.current.previous_epoch = from.generation;
    member.target = member.current.assigned = *assigned;
    // A cooperative member may still consume what it owned when it last joined.
    for (const auto& [topic, partitions] : subscriber->owned)
      for (const std::int32_t partition : partitions)
        if (!includes_partition(*assigned, topic, partition))
          member.current.revoking[topic].insert(partition);
    if (!member.current.revoking.empty()) member.current.state = ConsumerMemberState::kUnrevoked;
  }
  if (size > config.max_size) return HeartbeatError::group_full(config.max_size);
  return out;
}

/// Nothing is written until the classic group completes its first rebalance. A coordinator that
/// takes over before that loads the consumer group and converts it again.
std::optional<Group> ConsumerGroup::downgrade(GroupTurn& turn) const {
  if (dirty_ || writing_) return std::nullopt;
  GroupValue out;
  out.protocol_type = protocol_type();
  out.generation = epoch_;
  if (empty()) return Group(id_, out, turn);
  const Member& first = members_.begin()->second;
  if (!first.metadata.classic || !config_.downgrade || members_.size() > turn.config.max_size)
    return std::nullopt;
  // All members need the same generation, and the next must not be below the stored epoch.
  out.generation = first.current.epoch;
  if (out.generation < epoch_ - 1) return std::nullopt;
  for (const auto& [id, member] : members_)
    if (!member.metadata.classic || member.current.epoch != out.generation) return std::nullopt;
  for (const auto& [name, bytes] : first.metadata.classic->protocols)
    if (!out.protocol && all_support(name)) out.protocol = name;
  if (!out.protocol) return std::nullopt;
  const TopicMap topics = look_up_topics(turn.lookups);
  for (const auto& [id, member] : members_) {
    const ConsumerMemberMetadata& m = member.metadata;
    const std::string* subscription = classic_subscription(m, *out.protocol);
    CHECK(m.classic && subscription != nullptr);
    out.members.push_back({id, m.instance_id, m.client_id, m.client_host, m.rebalance_timeout_ms,
                           m.classic->session_timeout_ms, *subscription,
                           classic_assignment(member, topics)});
  }
  Group classic(id_, out, turn);
  classic.prepare(turn);
  return classic;
}

std::string ConsumerGroup::classic_assignment(const Member& member, const TopicMap& topics) {
  kafka::ConsumerProtocolAssignment assignment;
  const PartitionsById& assigned = member.current.assigned;
  for (const auto& [name, topic] : topics)
    if (const auto it = assigned.find(topic.id); it != assigned.end())
      assignment.assigned_partitions.push_back({name, {it->second.begin(), it->second.end()}});
  wire::Output out;
  // All versions have the same fields, and every client reads version 0.
  const auto written = kafka::write_assignment(assignment, 0, out);
  CHECK(written.has_value());
  return std::string(as_text(out.bytes.bytes()));
}

bool ConsumerGroup::all_support(std::string_view protocol) const {
  return std::ranges::all_of(members_, [&](const auto& entry) {
    const ConsumerMemberMetadata& metadata = entry.second.metadata;
    return !metadata.classic || classic_subscription(metadata, protocol) != nullptr;
  });
}

ErrorCode ConsumerGroup::check_join(const JoinEvent& event) const {
  if (!has_room(event.member_id, event.instance_id)) return ErrorCode::kGroupMaxSizeReached;
  if (event.protocol_type != kConsumerGroupType ||
      std::ranges::none_of(event.protocols, [&](const auto& p) { return all_support(p.name); }))
    return ErrorCode::kInconsistentGroupProtocol;
  if (event.member_id.size() > kClassicStringMax) return ErrorCode::kUnknownMemberId;
  if (event.member_id.empty() || !event.instance_id) return ErrorCode::kNone;
  return check_member(event.member_id, event.instance_id);
}

void ConsumerGroup::join(GroupTurn& turn, const JoinEvent& event) {
  config_ = turn.lookups.config(id_);
  JoinReply reply;
  reply.token = event.token;
  reply.member_id = event.member_id;
  auto subscriber = classic_subscriber(turn.lookups, event, event.protocols);
  reply.error = subscriber ? check_join(event) : ErrorCode::kInconsistentGroupProtocol;
  if (reply.error == ErrorCode::kNone && event.member_id.empty()) {
    reply.member_id = turn.new_uuid();
    if (event.takes_member_id && !event.instance_id) reply.error = ErrorCode::kMemberIdRequired;
  }
  if (!subscriber || reply.error != ErrorCode::kNone) return respond(turn, std::move(reply));
  Member& member = enroll(reply.member_id, event.instance_id);
  subscriber->metadata.instance_id = member.metadata.instance_id;
  set_metadata(member, std::move(subscriber->metadata));
  topics_refresh_at_ = turn.now;  // a classic client rejoins when it sees topics change
  update_target(turn);
  reconcile(turn, member, member.current.epoch, subscriber->owned);
  arm_session(turn, member);
  arm_rebalance(turn, member);
  reply.generation = member.current.epoch;
  reply.protocol_type = protocol_type();
  reply.protocol = event.protocols.front().name;
  respond(turn, std::move(reply));
}

ErrorCode ConsumerGroup::check_classic(const GroupCaller& caller) const {
  const ErrorCode error = check_member(caller.member_id, caller.instance_id);
  if (error != ErrorCode::kNone) return error;
  const Member& member = members_.at(caller.member_id);
  if (!member.metadata.classic) return ErrorCode::kUnknownMemberId;
  return caller.generation == member.current.epoch ? ErrorCode::kNone
                                                   : ErrorCode::kIllegalGeneration;
}

void ConsumerGroup::sync(GroupTurn& turn, const SyncEvent& event) {
  SyncReply reply;
  reply.token = event.token;
  reply.error = check_classic({id_, event.member_id, event.instance_id, event.generation});
  if (reply.error != ErrorCode::kNone) return respond(turn, std::move(reply));
  Member& member = members_.at(event.member_id);
  update_target(turn);
  if ((event.protocol_type && event.protocol_type != kConsumerGroupType) ||
      (event.protocol && classic_subscription(member.metadata, *event.protocol) == nullptr)) {
    reply.error = ErrorCode::kInconsistentGroupProtocol;
  } else if (member.current.epoch != epoch_ && member.current.revoking.empty()) {
    reply.error = ErrorCode::kRebalanceInProgress;
  } else {
    reply.protocol_type = event.protocol_type;
    reply.protocol = event.protocol;
    reply.assignment = classic_assignment(member, topics_.value_or(TopicMap()));
    member.rebalance_deadline.reset();
    arm_session(turn, member);
  }
  respond(turn, std::move(reply));
}

ErrorCode ConsumerGroup::heartbeat(GroupTurn& turn, const GroupCaller& caller) {
  if (const ErrorCode error = check_classic(caller); error != ErrorCode::kNone) return error;
  Member& member = members_.at(caller.member_id);
  arm_session(turn, member);
  update_target(turn);
  if (dirty_ && !writing_) arm(turn.now);  // this call cannot emit actions; on_time() writes
  if (reconciled(member)) return ErrorCode::kNone;
  // A rejoin interrupts an eager member, so it waits until all its new partitions are free.
  if (member.current.epoch == epoch_ && member.current.revoking.empty() &&
      any_partition(member.target, [&](const Uuid& topic, std::int32_t partition) {
        return !available(member, topic, partition);
      }))
    return ErrorCode::kNone;
  if (!member.rebalance_deadline) arm_rebalance(turn, member);
  return ErrorCode::kRebalanceInProgress;
}

}  // namespace spool::broker
