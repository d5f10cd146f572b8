// A group that has a generation: assignments, heartbeats, leaving, and what time does.

#include <algorithm>
#include <utility>

#include "broker/group/group.h"

namespace spool::broker {

using kafka::ErrorCode;

namespace {

bool contradicts(const std::optional<std::string>& told, const std::optional<std::string>& ours) {
  return told && told != ours;
}

}  // namespace

void Group::store(GroupTurn& turn, GroupValue value, std::optional<Storing> storing) {
  const StoreTicket ticket = ++turn.last_ticket;
  if (storing) storing_.emplace(ticket, std::move(*storing));
  turn.out.emplace_back(StoreGroup{ticket, id_, std::move(value)});
}

void Group::stored(GroupTurn& turn, StoreTicket ticket, bool ok) {
  const auto node = storing_.extract(ticket);
  if (node.empty()) return;
  if (node.mapped().new_id.empty()) return assignment_stored(turn, node.mapped(), ok);
  static_stored(turn, node.mapped(), ok);
}

void Group::reply_sync(GroupTurn& turn, Member& member, SyncReply reply) {
  if (member.sync.token) {
    reply.token = *member.sync.token;
    turn.out.emplace_back(std::move(reply));
  }
  member.sync = {};
}

void Group::end_sync(GroupTurn& turn, Member& member, ErrorCode error) {
  SyncReply reply;
  reply.error = error;
  reply_sync(turn, member, std::move(reply));
}

void Group::synced(std::string_view member_id) {
  if (const auto it = unsynced_.find(member_id); it != unsynced_.end()) unsynced_.erase(it);
  if (unsynced_.empty()) sync_deadline_.reset();
}

void Group::sync(GroupTurn& turn, SyncEvent event) {
  SyncReply reply;
  reply.token = event.token;
  reply.error = check_member(event.member_id, event.instance_id);
  if (reply.error == ErrorCode::kNone) {
    if (event.generation != generation_) {
      reply.error = ErrorCode::kIllegalGeneration;
    } else if (contradicts(event.protocol_type, protocol_type_) ||
               contradicts(event.protocol, protocol_)) {
      reply.error = ErrorCode::kInconsistentGroupProtocol;
    } else if (state_ == GroupState::kPreparingRebalance) {
      reply.error = ErrorCode::kRebalanceInProgress;
    }
  }
  if (reply.error != ErrorCode::kNone) {
    turn.out.emplace_back(std::move(reply));
    return;
  }
  Member& member = members_.find(event.member_id)->second;
  synced(event.member_id);
  if (state_ == GroupState::kStable) {
    reply.protocol_type = protocol_type_;
    reply.protocol = protocol_;
    reply.assignment = member.assignment;
    turn.out.emplace_back(std::move(reply));
    return;
  }
  // CompletingRebalance. A sync that was sent anew takes the place of the first.
  end_sync(turn, member, ErrorCode::kRebalanceInProgress);
  member.sync = {.on = true, .token = event.token};
  if (!is_leader(event.member_id)) return;
  // What is being stored for this generation stays, should the leader tell another.
  const bool storing = std::ranges::any_of(storing_, [&](const auto& entry) {
    return entry.second.new_id.empty() && entry.second.generation == generation_;
  });
  if (storing) return;
  Storing assigned;
  assigned.generation = generation_;
  for (auto& [id, assignment] : event.assignments)
    if (members_.contains(id)) assigned.assignments[std::move(id)] = std::move(assignment);
  GroupValue record = value();
  for (GroupMemberValue& m : record.members) {
    const auto found = assigned.assignments.find(m.member_id);
    m.assignment = found == assigned.assignments.end() ? "" : found->second;
  }
  store(turn, std::move(record), std::move(assigned));
}

void Group::assignment_stored(GroupTurn& turn, const Storing& storing, bool ok) {
  // A rebalance that began meanwhile has answered all.
  if (state_ != GroupState::kCompletingRebalance || generation_ != storing.generation) return;
  for (auto& [id, member] : members_) {
    const auto found = storing.assignments.find(id);
    member.assignment = ok && found != storing.assignments.end() ? found->second : "";
  }
  if (ok) state_ = GroupState::kStable;
  finish_sync(turn, ok ? ErrorCode::kNone : ErrorCode::kNotCoordinator);
  if (!ok) prepare(turn);
}

/// Sessions begin anew: one that lapsed while its request waited was let pass.
void Group::finish_sync(GroupTurn& turn, ErrorCode error) {
  for (auto& [id, member] : members_) {
    if (!member.sync.on) continue;
    SyncReply reply;
    reply.error = error;
    if (error == ErrorCode::kNone) {
      reply.protocol_type = protocol_type_;
      reply.protocol = protocol_;
      reply.assignment = member.assignment;
    }
    reply_sync(turn, member, std::move(reply));
    arm_session(turn, member);
  }
}

ErrorCode Group::heartbeat(GroupTurn& turn, const GroupCaller& caller) {
  if (const ErrorCode error = check_member(caller.member_id, caller.instance_id);
      error != ErrorCode::kNone)
    return error;
  if (caller.generation != generation_) return ErrorCode::kIllegalGeneration;
  arm_session(turn, members_.find(caller.member_id)->second);
  return state_ == GroupState::kPreparingRebalance ? ErrorCode::kRebalanceInProgress
                                                   : ErrorCode::kNone;
}

ErrorCode Group::admit_commit(GroupTurn& turn, const GroupCaller& caller, bool transactional) {
  const bool nobody = caller.member_id.empty() && !caller.instance_id;
  // An administrator, or a consumer that was given its partitions.
  if (caller.generation < 0 && state_ == GroupState::kEmpty) return ErrorCode::kNone;
  if (caller.generation < 0 && nobody)
    return transactional ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
  if (const ErrorCode error = check_member(caller.member_id, caller.instance_id);
      error != ErrorCode::kNone)
    return error;
  if (caller.generation != generation_) return ErrorCode::kIllegalGeneration;
  // It has not got its partitions yet, so it cannot have read from them.
  if (!transactional && state_ == GroupState::kCompletingRebalance)
    return ErrorCode::kRebalanceInProgress;
  if (!transactional) arm_session(turn, members_.find(caller.member_id)->second);
  return ErrorCode::kNone;
}

LeaveReply Group::leave(GroupTurn& turn, const LeaveEvent& event) {
  LeaveReply reply;
  bool left = false;
  for (const LeaveEvent::Member& who : event.members) {
    LeaveReply::Member& told = reply.members.emplace_back();
    told.member_id = who.member_id;
    told.instance_id = who.instance_id;
    std::string id = who.member_id;
    if (id.empty() && who.instance_id) {
      if (const auto found = statics_.find(*who.instance_id); found != statics_.end())
        id = found->second;
    }
    if (pending_.erase(id) > 0) continue;
    told.error = id.empty() ? ErrorCode::kUnknownMemberId : check_member(id, who.instance_id);
    if (told.error != ErrorCode::kNone) continue;
    drop(turn, id);
    left = true;
  }
  if (left && state_ != GroupState::kPreparingRebalance) {
    prepare(turn);
  } else {
    complete_join_if_all(turn);
  }
  return reply;
}

void Group::on_time(GroupTurn& turn) {
  if (!wake_at_ || *wake_at_ > turn.now) return;
  session_time(turn);
  if (join_deadline_ && *join_deadline_ <= turn.now) join_time(turn);
  if (sync_deadline_ && *sync_deadline_ <= turn.now) sync_time(turn);
  find_wake();
}

void Group::session_time(GroupTurn& turn) {
  const bool ids_lapsed =
      std::erase_if(pending_, [&](const auto& entry) { return *entry.second <= turn.now; }) > 0;
  std::vector<std::string> due;
  for (const auto& [id, member] : members_)
    if (member.expires && *member.expires <= turn.now) due.push_back(id);
  bool lapsed = false;
  for (const std::string& id : due) {
    Member& member = members_.find(id)->second;
    // One whose request waits is alive as far as we know; the reply starts its session anew.
    if (!member.is_new && (member.join.on || member.sync.on)) {
      member.expires.reset();
      continue;
    }
    drop(turn, id);
    lapsed = true;
  }
  if (lapsed && state_ != GroupState::kPreparingRebalance) return prepare(turn);
  if (lapsed || ids_lapsed) complete_join_if_all(turn);
}

/// Who was told of the generation and never asked for its assignment is out.
void Group::sync_time(GroupTurn& turn) {
  for (const std::string& id : std::vector<std::string>(unsynced_.begin(), unsynced_.end()))
    drop(turn, id);
  prepare(turn);
}

void Group::find_wake() {
  wake_at_.reset();
  const auto consider = [&](const std::optional<GroupTime>& timer) {
    if (timer && (!wake_at_ || *timer < *wake_at_)) wake_at_ = timer;
  };
  consider(join_deadline_);
  consider(sync_deadline_);
  for (const auto& [id, expires] : pending_)
    consider(expires);
  for (const auto& [id, member] : members_)
    consider(member.expires);
}

void Group::answer_all(GroupTurn& turn, ErrorCode error) {
  for (auto& [id, member] : members_) {
    end_join(turn, member, error, id);
    end_sync(turn, member, error);
  }
}

}  // namespace spool::broker
