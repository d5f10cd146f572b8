#pragma once
/// Keeps the members that `reset-offsets --force` removed from undoing the reset. An empty group
/// accepts any commit with generation -1, and aiokafka sends one when it learns of its removal.
/// That commit has no member ID, so the member's connection is fenced until it rejoins.

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "broker/context.h"
#include "broker/group/group_events.h"

namespace spool::broker {

/// Thread-safe.
class RemovedMembers {
 public:
  /// The coordinator has accepted the client as this member.
  void accepted(const Context& context, const std::string& group, const std::string& member_id);
  /// The request took a member out of its group. That is a removal if another local process sent
  /// it.
  void left(const Context& context, const std::string& group, const std::string& member_id,
            GroupTime now);
  /// Takes the coordinator's verdict on a heartbeat or a commit, and returns the final one.
  [[nodiscard]] kafka::ErrorCode check(const Context& context, const GroupCaller& caller,
                                       kafka::ErrorCode verdict);
  [[nodiscard]] bool is_fenced(const Context& context, const std::string& group) const;

 private:
  struct Member {
    std::string id;
    bool removed = false;
  };
  using MemberByGroup = std::map<std::string, Member>;
  /// Needs the mutex.
  [[nodiscard]] MemberByGroup& members_of(const Context& context);

  mutable std::mutex mutex_;
  std::map<std::weak_ptr<net::Connection>, MemberByGroup, std::owner_less<>> connections_;
  std::size_t prune_at_ = 0;  ///< the size at which closed connections are dropped
  /// Removal times by group and member ID, to recognize a member on a new connection.
  std::map<std::pair<std::string, std::string>, GroupTime> removed_;
};

}  // namespace spool::broker
