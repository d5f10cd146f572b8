// A group from the first join to a generation.

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "broker/group/group.h"

namespace spool::broker {

using kafka::ErrorCode;
using std::chrono::milliseconds;

namespace {

/// When no member of a whole group has joined in time, all are awaited once more, not sooner.
constexpr milliseconds kRejoinWaitMin{100};

milliseconds rebalance_timeout_of(const JoinEvent& event) {
  return milliseconds(event.rebalance_timeout_ms < 0 ? event.session_timeout_ms
                                                     : event.rebalance_timeout_ms);
}

}  // namespace

void Group::fail_join(GroupTurn& turn, GroupToken token, std::string member_id, ErrorCode error) {
  JoinReply reply;
  reply.token = token;
  reply.error = error;
  reply.member_id = std::move(member_id);
  turn.out.emplace_back(std::move(reply));
}

void Group::reply_join(GroupTurn& turn, Member& member, JoinReply reply) {
  if (member.join.token) {
    reply.token = *member.join.token;
    turn.out.emplace_back(std::move(reply));
  }
  if (member.join.on) --joined_;
  member.join = {};
}

void Group::end_join(GroupTurn& turn, Member& member, ErrorCode error, std::string member_id) {
  JoinReply reply;
  reply.error = error;
  reply.member_id = std::move(member_id);
  reply_join(turn, member, std::move(reply));
}

JoinReply Group::current_generation(const std::string& member_id) const {
  JoinReply reply;
  reply.generation = generation_;
  reply.protocol_type = protocol_type_;
  reply.protocol = protocol_;
  reply.leader = leader_.value_or("");
  reply.member_id = member_id;
  if (!is_leader(member_id)) return reply;
  for (const auto& [id, member] : members_) {
    JoinReply::Member& to = reply.members.emplace_back();
    to.member_id = id;
    to.instance_id = member.instance_id;
    for (const GroupProtocol& p : member.protocols)
      if (protocol_ == p.name) to.metadata = p.metadata;
  }
  return reply;
}

void Group::join(GroupTurn& turn, JoinEvent event) {
  if (!accepts(turn.config, event.member_id)) {
    drop(turn, event.member_id);
    fail_join(turn, event.token, "", ErrorCode::kGroupMaxSizeReached);
    return complete_join_if_all(turn);
  }
  if (!supports(event.protocol_type, event.protocols))
    return fail_join(turn, event.token, event.member_id, ErrorCode::kInconsistentGroupProtocol);
  if (!event.member_id.empty()) return join_known(turn, event);

  const std::string id =
      (event.instance_id ? *event.instance_id : event.client_id) + "-" + turn.new_uuid();
  if (event.instance_id) {
    const auto known = statics_.find(*event.instance_id);
    if (known == statics_.end()) return add(turn, event, id);
    return replace_static(turn, event, std::string(known->second), id);
  }
  if (!event.takes_member_id) return add(turn, event, id);
  // A client that gives up before it learns its id would leave a member behind (KIP-394).
  if (pending_.size() >= kPendingMembersMax)
    return fail_join(turn, event.token, "", ErrorCode::kGroupMaxSizeReached);
  arm(pending_[id], turn.now + milliseconds(event.session_timeout_ms));
  fail_join(turn, event.token, id, ErrorCode::kMemberIdRequired);
}

void Group::join_known(GroupTurn& turn, JoinEvent& event) {
  const std::string id = event.member_id;
  if (!event.instance_id && pending_.contains(id)) return add(turn, event, id);
  if (const ErrorCode error = check_member(id, event.instance_id); error != ErrorCode::kNone)
    return fail_join(turn, event.token, id, error);
  Member& member = members_.find(id)->second;
  const bool same = member.protocols == event.protocols;
  // Who missed the reply is told again. A leader of a stable group wants a rebalance: it may know
  // of a change that its metadata does not show.
  if (same && (state_ == GroupState::kCompletingRebalance ||
               (state_ == GroupState::kStable && !is_leader(id)))) {
    JoinReply reply = current_generation(id);
    reply.token = event.token;
    turn.out.emplace_back(std::move(reply));
    return;
  }
  update(turn, event, id, member);
  prepare_or_complete(turn);
}

void Group::add(GroupTurn& turn, JoinEvent& event, const std::string& member_id) {
  if (from_empty_) more_came_ = true;
  if (members_.empty()) protocol_type_ = event.protocol_type;
  if (!leader_) leader_ = member_id;
  pending_.erase(member_id);
  if (event.instance_id) statics_[*event.instance_id] = member_id;
  Member& member = members_[member_id];
  member.instance_id = event.instance_id;
  member.client_id = event.client_id;
  member.client_host = event.client_host;
  member.number = ++last_number_;
  update(turn, event, member_id, member);
  // It cannot heartbeat yet, and that its connection has gone is not seen.
  arm(member.expires, turn.now + kNewMemberJoinTimeout);
  prepare_or_complete(turn);
}

void Group::update(GroupTurn& turn, JoinEvent& event, const std::string& member_id,
                   Member& member) {
  // The client has sent its request anew.
  end_join(turn, member, ErrorCode::kRebalanceInProgress, member_id);
  set_protocols(member, std::move(event.protocols));
  member.session_timeout = milliseconds(event.session_timeout_ms);
  member.rebalance_timeout = rebalance_timeout_of(event);
  member.join = {.on = true, .token = event.token};
  ++joined_;
}

/// A static member's process was started again (KIP-345): it takes the place of the old one, which
/// is fenced. In a stable group nobody else notices, unless it changes the protocol.
void Group::replace_static(GroupTurn& turn, JoinEvent& event, const std::string& old_id,
                           const std::string& new_id) {
  auto node = members_.extract(old_id);
  CHECK(!node.empty());
  node.key() = new_id;
  Member& member = members_.insert(std::move(node)).position->second;
  end_join(turn, member, ErrorCode::kFencedInstanceId, old_id);
  end_sync(turn, member, ErrorCode::kFencedInstanceId);
  Storing storing{.generation = generation_,
                  .assignments = {},
                  .new_id = new_id,
                  .old_id = old_id,
                  .old_leader = leader_.value_or(""),
                  .old_protocols = member.protocols,
                  .old_session_timeout = member.session_timeout,
                  .old_rebalance_timeout = member.rebalance_timeout,
                  .skips_assignment = event.skips_assignment};
  statics_[*member.instance_id] = new_id;
  if (is_leader(old_id)) leader_ = new_id;
  if (unsynced_.erase(old_id) > 0) unsynced_.insert(new_id);
  member.is_new = false;
  update(turn, event, new_id, member);
  arm_session(turn, member);

  if (state_ == GroupState::kStable && protocol_ == select_protocol())
    return store(turn, value(), std::move(storing));
  prepare_or_complete(turn);
}

void Group::static_stored(GroupTurn& turn, const Storing& storing, bool ok) {
  const auto found = members_.find(storing.new_id);
  // A rebalance that began meanwhile counts the member as joined and will answer it.
  if (state_ != GroupState::kStable || generation_ != storing.generation ||
      found == members_.end() || !found->second.join.on)
    return;
  Member& member = found->second;
  if (ok) {
    JoinReply reply = current_generation(storing.new_id);
    if (storing.skips_assignment) {
      reply.skip_assignment = is_leader(storing.new_id);
    } else {
      // A leader that does not know of skipping must not think that it leads (KIP-814).
      reply.leader = storing.old_leader;
      reply.members.clear();
    }
    reply_join(turn, member, std::move(reply));
    return arm_session(turn, member);
  }
  end_join(turn, member, ErrorCode::kNotCoordinator);
  set_protocols(member, storing.old_protocols);
  member.session_timeout = storing.old_session_timeout;
  member.rebalance_timeout = storing.old_rebalance_timeout;
  statics_[*member.instance_id] = storing.old_id;
  if (is_leader(storing.new_id)) leader_ = storing.old_id;
  if (unsynced_.erase(storing.new_id) > 0) unsynced_.insert(storing.old_id);
  arm_session(turn, member);
  auto node = members_.extract(found);
  node.key() = storing.old_id;
  members_.insert(std::move(node));
}

void Group::prepare_or_complete(GroupTurn& turn) {
  if (state_ == GroupState::kPreparingRebalance) return complete_join_if_all(turn);
  prepare(turn);
}

void Group::prepare(GroupTurn& turn) {
  if (state_ == GroupState::kCompletingRebalance) {
    for (auto& [id, member] : members_)
      member.assignment.clear();
    finish_sync(turn, ErrorCode::kRebalanceInProgress);
  }
  unsynced_.clear();
  sync_deadline_.reset();
  from_empty_ = state_ == GroupState::kEmpty;
  more_came_ = false;
  state_ = GroupState::kPreparingRebalance;
  if (from_empty_) {
    delay_ = turn.config.initial_rebalance_delay;
    if (delay_.count() <= 0) return complete_join(turn);
    delay_left_ = std::max(rebalance_timeout() - delay_, milliseconds(0));
    return arm(join_deadline_, turn.now + delay_);
  }
  if (all_joined()) return complete_join(turn);
  arm(join_deadline_, turn.now + rebalance_timeout());
}

void Group::complete_join_if_all(GroupTurn& turn) {
  if (state_ == GroupState::kPreparingRebalance && !from_empty_ && all_joined())
    complete_join(turn);
}

void Group::join_time(GroupTurn& turn) {
  if (!from_empty_ || !more_came_ || delay_left_.count() <= 0) return complete_join(turn);
  more_came_ = false;
  const milliseconds next = std::min(turn.config.initial_rebalance_delay, delay_left_);
  delay_left_ = std::max(delay_left_ - delay_, milliseconds(0));
  delay_ = next;
  arm(join_deadline_, turn.now + next);
}

/// Dynamic members that did not rejoin are out; static ones stay until their session has lapsed.
void Group::complete_join(GroupTurn& turn) {
  std::vector<std::string> absent;
  for (const auto& [id, member] : members_)
    if (!member.join.on && !member.instance_id) absent.push_back(id);
  for (const std::string& id : absent)
    drop(turn, id);
  join_deadline_.reset();
  if (!members_.empty() && !elect_joined_leader()) {
    from_empty_ = false;
    return arm(join_deadline_, turn.now + std::max(rebalance_timeout(), kRejoinWaitMin));
  }
  from_empty_ = false;
  generation_ = generation_ == std::numeric_limits<std::int32_t>::max() ? 1 : generation_ + 1;
  if (members_.empty()) {
    state_ = GroupState::kEmpty;
    protocol_.reset();
    return store(turn, value(), std::nullopt);
  }
  state_ = GroupState::kCompletingRebalance;
  protocol_ = select_protocol();
  for (auto& [id, member] : members_) {
    if (member.join.on) reply_join(turn, member, current_generation(id));
    member.is_new = false;
    arm_session(turn, member);
    unsynced_.insert(id);
  }
  arm(sync_deadline_, turn.now + rebalance_timeout());
}

}  // namespace spool::broker
