#include "broker/group/removed_members.h"

namespace spool::broker {

using kafka::ErrorCode;

RemovedMembers::MemberByGroup& RemovedMembers::members_of(const Context& context) {
  if (connections_.size() > prune_at_) {
    std::erase_if(connections_, [](const auto& entry) { return entry.first.expired(); });
    prune_at_ = 2 * connections_.size();
  }
  return connections_[context.connection];
}

void RemovedMembers::accepted(const Context& context, const std::string& group,
                              const std::string& member_id) {
  const std::lock_guard guard(mutex_);
  members_of(context)[group] = {member_id, false};
  removed_.erase({group, member_id});  // a KIP-848 member rejoins with the same ID
}

void RemovedMembers::left(const Context& context, const std::string& group,
                          const std::string& member_id, GroupTime now) {
  const std::lock_guard guard(mutex_);
  const bool is_member = members_of(context).erase(group) > 0;
  if (is_member || !context.broker.is_local(*context.connection)) return;
  for (auto& [connection, members] : connections_)
    if (const auto found = members.find(group);
        found != members.end() && found->second.id == member_id)
      found->second.removed = true;
  const GroupTime oldest = now - GroupConfig().max_session_timeout;
  std::erase_if(removed_, [&](const auto& entry) { return entry.second < oldest; });
  removed_[{group, member_id}] = now;
}

ErrorCode RemovedMembers::check(const Context& context, const GroupCaller& caller,
                                ErrorCode verdict) {
  if (caller.generation >= 0 &&
      (verdict == ErrorCode::kNone || verdict == ErrorCode::kRebalanceInProgress)) {
    accepted(context, caller.group_id, caller.member_id);
    return verdict;
  }
  {
    const std::lock_guard guard(mutex_);
    if (removed_.contains({caller.group_id, caller.member_id}))
      members_of(context)[caller.group_id] = {caller.member_id, true};
  }
  return verdict == ErrorCode::kNone && is_fenced(context, caller.group_id)
             ? ErrorCode::kUnknownMemberId
             : verdict;
}

bool RemovedMembers::is_fenced(const Context& context, const std::string& group) const {
  const std::lock_guard guard(mutex_);
  const auto members = connections_.find(context.connection);
  if (members == connections_.end()) return false;
  const auto member = members->second.find(group);
  return member != members->second.end() && member->second.removed;
}

}  // namespace spool::broker
