#pragma once
/// A voter whose files came from a backup has forgotten entries that it helped to commit. With a
/// voter that never had them it could elect a leader without them. So, until it has caught up with
/// a leader, it takes part in an election only once it has seen the logs of all other voters, and
/// only for a candidate whose log is as new as any.

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "replication/quorum/consensus.h"

namespace spool::quorum {

class RestoredVoter {
 public:
  /// A request for votes, this node's own too. Without a leader, each voter sends them.
  void saw_candidate(std::uint64_t id, const consensus_message& request) {
    logs_[id] = {request.index_term, request.index};
  }

  [[nodiscard]] bool may_elect(std::uint64_t candidate, std::uint64_t self,
                               const std::vector<consensus_member>& members) const {
    const auto best = logs_.find(candidate);
    return best != logs_.end() && std::ranges::all_of(members, [&](const consensus_member& m) {
             const auto log = logs_.find(m.id);
             return m.role != CONSENSUS_VOTER || m.id == self ||
                    (log != logs_.end() && log->second <= best->second);
           });
  }

  /// After `message` was taken. A leader sends no entries only to a follower that has them all.
  [[nodiscard]] static bool has_caught_up(const consensus_message& message,
                                          const consensus_status& status) {
    return message.type == CONSENSUS_APPEND && message.entry_count == 0 &&
           message.term == status.term && message.index == status.last &&
           status.applied == status.last;
  }

 private:
  /// The term and the index of the last entry, by member.
  std::map<std::uint64_t, std::pair<std::uint64_t, std::uint64_t>> logs_;
};

}  // namespace spool::quorum
