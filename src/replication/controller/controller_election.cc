// The election of a leader where no replica is in sync.

#include <algorithm>
#include <utility>

#include "replication/controller/controller.h"

namespace spool::cluster {

/// Gives a partition without a leader one by what its replicas told; see the head of the header.
/// False: nobody yet. `waited`: those that are not back had time enough.
bool Controller::choose(const Leaderless& told, const TopicState& topic, PartitionState& state,
                        bool unclean, bool waited) const {
  struct Fullest {
    NodeId id = kNobody;
    const LogTold* log = nullptr;
    void look_at(NodeId other, const LogTold& l) {
      if (log == nullptr || std::pair(l.last, l.end) > std::pair(log->last, log->end))
        *this = {other, &l};
    }
  };
  Fullest eligible;
  Fullest any;
  Fullest original;
  bool eligible_told = true;
  bool all_told = true;
  bool running_told = true;
  Offset high(0);
  Offset surely(-1);  // where the longest log ends that has not lost anything
  for (const NodeId id : state.replicas) {
    const auto at = told.logs.find(id);
    const Node* const node = draft_.node(id);
    const bool counts = contains(state.eligible, id);
    // That stays true when it has died since.
    if (at != told.logs.end()) high = std::max(high, at->second.second.high);
    if (at == told.logs.end() || node == nullptr || !node->may_lead() ||
        node->life != at->second.first) {
      all_told = false;
      running_told = running_told && (node == nullptr || !node->may_lead());
      eligible_told = eligible_told && !counts;
      continue;
    }
    const LogTold& log = at->second.second;
    any.look_at(id, log);
    if (!log.may_be_copy()) original.look_at(id, log);
    if (!counts) continue;
    eligible.look_at(id, log);
    if (!log.unsure) surely = std::max(surely, log.end);
  }
  const bool alone = state.replicas.size() == 1;
  const auto has_all = [&](const Fullest& f) { return f.log != nullptr && f.log->end >= high; };
  const bool unmounted = any.log != nullptr && any.log->end == Offset(0) &&
                         (state.eligible.empty() || high > Offset(0));
  // The last eligible replica may be a backup, and older than those that were restored before it.
  if (state.eligible.size() == 1 && has_all(eligible) && eligible.log->unsure) {
    if (!running_told && !waited) return false;
    // An uncompared copy may have gaps however long it is, so it displaces no original records.
    const Fullest& rival = eligible.log->original && eligible.log->end > Offset(0) ? original : any;
    if (has_all(rival)) eligible.look_at(rival.id, *rival.log);
    state.eligible.clear();
  }
  if (has_all(eligible) && (eligible_told || waited || surely >= high)) {
    state.leader = eligible.id;
    std::erase(state.eligible, state.leader);
  } else if ((all_told && !unmounted && (alone || has_all(any))) ||
             (unclean && waited && any.log != nullptr)) {
    state.leader = any.id;
    state.eligible.clear();
  } else {
    return false;
  }
  state.isr = {state.leader};
  // What it acknowledges alone the others lack.
  if (state.min_isr(topic.min_isr) == 1) state.eligible.clear();
  return true;
}

}  // namespace spool::cluster
