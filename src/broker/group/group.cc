#include "broker/group/group.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "protocol/messages/consumer_protocol.h"

namespace spool::broker {

using kafka::ErrorCode;
using std::chrono::milliseconds;

std::string_view group_state_name(GroupState state) {
  switch (state) {
    case GroupState::kEmpty:
      return "Empty";
    case GroupState::kPreparingRebalance:
      return "PreparingRebalance";
    case GroupState::kCompletingRebalance:
      return "CompletingRebalance";
    case GroupState::kStable:
      return "Stable";
    case GroupState::kReconciling:
      return "Reconciling";
    case GroupState::kDead:
      break;
  }
  return "Dead";
}

Group::Group(std::string id, const GroupValue& value, GroupTurn& turn)
    : id_(std::move(id)),
      generation_(std::max(value.generation, 0)),
      protocol_type_(value.protocol_type),
      kept_(true) {
  for (const GroupMemberValue& from : value.members) {
    if (from.member_id.empty() || members_.contains(from.member_id)) continue;
    Member& member = members_[from.member_id];
    member.client_id = from.client_id;
    member.client_host = from.client_host;
    // Files are not ours alone: a timeout out of bounds must not keep a member for ever.
    member.session_timeout =
        std::clamp(milliseconds(from.session_timeout_ms), turn.config.min_session_timeout,
                   turn.config.max_session_timeout);
    member.rebalance_timeout = from.rebalance_timeout_ms < 0
                                   ? member.session_timeout
                                   : milliseconds(from.rebalance_timeout_ms);
    set_protocols(member, {{value.protocol.value_or(""), from.subscription}});
    member.assignment = from.assignment;
    member.number = ++last_number_;
    member.is_new = false;
    if (from.instance_id && statics_.try_emplace(*from.instance_id, from.member_id).second)
      member.instance_id = from.instance_id;
    arm_session(turn, member);
  }
  if (members_.empty()) return;
  protocol_ = value.protocol.value_or("");
  leader_ =
      value.leader && members_.contains(*value.leader) ? *value.leader : members_.begin()->first;
  state_ = GroupState::kStable;
  if (members_.size() > turn.config.max_size) prepare(turn);
}

bool Group::disposable() const {
  return !kept_ && state_ == GroupState::kEmpty && generation_ == 0 && members_.empty() &&
         pending_.empty() && storing_.empty();
}

/// While members join, those that have joined are counted: of a group that is too large, the last
/// to rejoin are left outside.
bool Group::accepts(const GroupConfig& config, std::string_view member_id) const {
  const auto found = members_.find(member_id);
  switch (state_) {
    case GroupState::kPreparingRebalance:
      return (found != members_.end() && found->second.join.on) || joined_ < config.max_size;
    case GroupState::kCompletingRebalance:
    case GroupState::kStable:
      return found != members_.end() || members_.size() < config.max_size;
    default:
      return true;
  }
}

void Group::set_protocols(Member& member, std::vector<GroupProtocol> protocols) {
  for (const GroupProtocol& p : member.protocols)
    if (const auto known = supporters_.find(p.name); --known->second == 0) supporters_.erase(known);
  member.protocols = std::move(protocols);
  for (const GroupProtocol& p : member.protocols)
    ++supporters_[p.name];
}

bool Group::all_support(std::string_view protocol) const {
  const auto known = supporters_.find(protocol);
  return known != supporters_.end() && known->second == members_.size();
}

bool Group::supports(std::string_view type, const std::vector<GroupProtocol>& protocols) const {
  if (members_.empty()) return !type.empty() && !protocols.empty();
  return type == protocol_type_ && std::ranges::any_of(protocols, [&](const GroupProtocol& p) {
           return all_support(p.name);
         });
}

/// Each member votes for the first of its protocols that all support; with equal votes the leader's
/// order decides.
std::string Group::select_protocol() const {
  std::map<std::string_view, std::size_t> votes;
  for (const auto& [id, member] : members_) {
    const auto first = std::ranges::find_if(
        member.protocols, [&](const GroupProtocol& p) { return all_support(p.name); });
    if (first != member.protocols.end()) ++votes[first->name];
  }
  const auto leader = leader_ ? members_.find(*leader_) : members_.end();
  std::string_view best;
  std::size_t most = 0;
  const auto consider = [&](std::string_view name) {
    const auto count = votes.find(name);
    if (count == votes.end() || count->second <= most) return;
    best = name;
    most = count->second;
  };
  if (leader != members_.end())
    for (const GroupProtocol& p : leader->second.protocols)
      consider(p.name);
  for (const auto& [name, count] : votes)
    consider(name);
  return std::string(best);
}

ErrorCode Group::check_member(std::string_view member_id,
                              const std::optional<std::string>& instance_id) const {
  if (instance_id) {
    const auto found = statics_.find(*instance_id);
    if (found == statics_.end()) return ErrorCode::kUnknownMemberId;
    if (found->second != member_id) return ErrorCode::kFencedInstanceId;
  }
  return members_.contains(member_id) ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
}

/// A static leader may be away and still be a member: one that has joined leads then. False when
/// nobody has joined.
bool Group::elect_joined_leader() {
  if (!leader_) return false;
  const auto leader = members_.find(*leader_);
  if (leader != members_.end() && leader->second.join.on) return true;
  const Member* first = nullptr;
  for (const auto& [id, member] : members_) {
    if (!member.join.on || (first != nullptr && first->number < member.number)) continue;
    first = &member;
    leader_ = id;
  }
  return first != nullptr;
}

bool Group::all_joined() const {
  return pending_.empty() && joined_ == members_.size();
}

milliseconds Group::rebalance_timeout() const {
  milliseconds longest{0};
  for (const auto& [id, member] : members_)
    longest = std::max(longest, member.rebalance_timeout);
  return longest;
}

/// What it waits for is answered: the client may join anew.
void Group::drop(GroupTurn& turn, std::string_view member_id) {
  if (const auto pending = pending_.find(member_id); pending != pending_.end())
    pending_.erase(pending);
  const auto found = members_.find(member_id);
  if (found == members_.end()) return;
  Member& member = found->second;
  end_join(turn, member, ErrorCode::kUnknownMemberId);
  end_sync(turn, member, ErrorCode::kUnknownMemberId);
  set_protocols(member, {});
  if (member.instance_id) statics_.erase(*member.instance_id);
  if (const auto it = unsynced_.find(member_id); it != unsynced_.end()) unsynced_.erase(it);
  const bool led = is_leader(member_id);
  members_.erase(found);
  if (!led) return;
  leader_.reset();
  const auto next =
      std::ranges::min_element(members_, {}, [](const auto& entry) { return entry.second.number; });
  if (next != members_.end()) leader_ = next->first;
}

GroupValue Group::value() const {
  GroupValue value{.protocol_type = protocol_type_,
                   .generation = generation_,
                   .protocol = protocol_,
                   .leader = leader_,
                   .state_time = kNoTimestamp,
                   .members = {}};
  for (const auto& [id, member] : members_) {
    std::string subscription;
    for (const GroupProtocol& p : member.protocols)
      if (protocol_ == p.name) subscription = p.metadata;
    value.members.push_back(
        {.member_id = id,
         .instance_id = member.instance_id,
         .client_id = member.client_id,
         .client_host = member.client_host,
         .rebalance_timeout_ms = static_cast<std::int32_t>(member.rebalance_timeout.count()),
         .session_timeout_ms = static_cast<std::int32_t>(member.session_timeout.count()),
         .subscription = std::move(subscription),
         .assignment = member.assignment});
  }
  return value;
}

void Group::arm(std::optional<GroupTime>& timer, GroupTime at) {
  timer = at;
  if (!wake_at_ || at < *wake_at_) wake_at_ = at;
}

void Group::arm_session(GroupTurn& turn, Member& member) {
  arm(member.expires, turn.now + member.session_timeout);
}

GroupDescription Group::describe() const {
  GroupDescription told{
      .state = state_, .protocol_type = protocol_type_, .protocol = {}, .members = {}};
  const bool stable = state_ == GroupState::kStable;
  if (stable) told.protocol = protocol_.value_or("");
  for (const auto& [id, member] : members_) {
    GroupDescription::Member& to = told.members.emplace_back();
    to.member_id = id;
    to.instance_id = member.instance_id;
    to.client_id = member.client_id;
    to.client_host = member.client_host;
    if (!stable) continue;
    for (const GroupProtocol& p : member.protocols)
      if (protocol_ == p.name) to.metadata = p.metadata;
    to.assignment = member.assignment;
  }
  return told;
}

/// During a rebalance any of a member's protocols may be chosen, so all of them count.
std::optional<TopicNameSet> Group::subscribed_topics() const {
  TopicNameSet out;
  for (const auto& [id, member] : members_)
    for (const GroupProtocol& p : member.protocols) {
      if (state_ == GroupState::kStable && protocol_ != p.name) continue;
      const auto topics = kafka::read_subscribed_topics(as_bytes(p.metadata));
      if (!topics) return std::nullopt;
      for (const std::string_view topic : *topics)
        out.emplace(topic);
    }
  return out;
}

void Group::check() const {
  const bool preparing = state_ == GroupState::kPreparingRebalance;
  const bool completing = state_ == GroupState::kCompletingRebalance;
  CHECK(state_ != GroupState::kDead);
  CHECK(state_ != GroupState::kEmpty || members_.empty());
  CHECK(preparing == join_deadline_.has_value());
  CHECK(!completing || sync_deadline_ || !storing_.empty());
  CHECK(unsynced_.empty() || sync_deadline_);
  CHECK(members_.empty() || (leader_ && members_.contains(*leader_)));
  const auto wakes_for = [&](const std::optional<GroupTime>& timer) {
    CHECK(!timer || (wake_at_ && *wake_at_ <= *timer));
  };
  wakes_for(join_deadline_);
  wakes_for(sync_deadline_);
  for (const auto& [id, expires] : pending_) {
    CHECK(!members_.contains(id) && expires);
    wakes_for(expires);
  }
  for (const auto& [instance, id] : statics_) {
    const auto found = members_.find(id);
    CHECK(found != members_.end() && found->second.instance_id == instance);
  }
  std::size_t joined = 0;
  std::map<std::string, std::size_t, std::less<>> supporters;
  for (const auto& [id, member] : members_) {
    joined += member.join.on ? 1 : 0;
    for (const GroupProtocol& p : member.protocols)
      ++supporters[p.name];
  }
  CHECK(joined == joined_);
  CHECK(supporters == supporters_);
  for (const auto& [id, member] : members_) {
    CHECK(!member.instance_id || statics_.at(*member.instance_id) == id);
    CHECK(member.expires || member.join.on || member.sync.on);
    CHECK(!member.sync.on || completing);
    CHECK(!member.join.on || preparing || !storing_.empty());
    CHECK(preparing || completing || protocol_);
    wakes_for(member.expires);
  }
  for (const std::string& id : unsynced_)
    CHECK(members_.contains(id));
}

}  // namespace spool::broker
