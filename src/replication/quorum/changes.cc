#include "replication/quorum/changes.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

namespace spool::quorum {

namespace {

Result<void> done() {
  return {};
}

Result<void> no_successor() {
  return fail(Errc::kUnreachable, "no other node took over as quorum leader");
}

}  // namespace

void Changes::admit(MemberId member, const std::string& address) {
  const bool known = std::any_of(waiting_.begin(), waiting_.end(),
                                 [member](const Change& c) { return c.member == member; });
  if (!known) waiting_.push_back({Kind::kAdmit, node_of(member), member, address, {}});
}

void Changes::carry_out(const Order& order, Quorum::Done done) {
  constexpr std::array kKinds{Kind::kPromote, Kind::kRemove, Kind::kTransfer, Kind::kRemove};
  waiting_.push_back(
      {kKinds.at(static_cast<std::size_t>(order.wish)), order.node, 0, {}, std::move(done)});
}

std::optional<consensus_member> Changes::find(NodeId node) const {
  for (const consensus_member& m : engine_.members())
    if (node_of(m.id) == node) return m;
  return std::nullopt;
}

std::size_t Changes::voters() const {
  const auto members = engine_.members();
  return static_cast<std::size_t>(
      std::count_if(members.begin(), members.end(),
                    [](const consensus_member& m) { return m.role == CONSENSUS_VOTER; }));
}

/// A fourth voter would have to be asked and could not be spared: of four nodes three vote.
bool Changes::wants_voter() const {
  const std::size_t members = engine_.members().size();
  const std::size_t odd = members < 3 ? members : members - (members + 1) % 2;
  return voters() < std::min(odd, kVotersMax);
}

Changes::Outcome Changes::ask(const std::function<const char*(consensus*)>& call) {
  const char* problem = nullptr;
  engine_.step([&](consensus* c) { problem = call(c); });
  if (problem == nullptr) return std::nullopt;
  return Result<void>(fail(Errc::kConflict, problem));
}

Changes::Outcome Changes::assign_vote(Change& change, const consensus_member& member) {
  if (member.role == CONSENSUS_VOTER) return done();
  if (change.asked++ > 0)
    return Result<void>(
        fail(Errc::kTimeout,
             fmt::format("node {} did not catch up with the metadata log", change.node)));
  return ask([&member](consensus* c) { return consensus_assign(c, member.id, CONSENSUS_VOTER); });
}

Changes::Outcome Changes::admit(Change& change) {
  const auto member = find(change.node);
  if (member && member->id != change.member)
    return ask([&member](consensus* c) { return consensus_remove(c, member->id); });
  if (!member)
    return ask([&change](consensus* c) {
      return consensus_add(c, change.member, change.address.c_str());
    });
  if (member->role != CONSENSUS_SPARE) {
    fill_up_votes();
    return done();
  }
  if (wants_voter()) return assign_vote(change, *member);
  return ask(
      [&member](consensus* c) { return consensus_assign(c, member->id, CONSENSUS_STANDBY); });
}

Changes::Outcome Changes::transfer(Change& change) {
  if (change.asked++ > 0) return no_successor();
  if (change.node == engine_.promise().node) return done();
  const auto to = change.node == kNobody ? std::nullopt : find(change.node);
  if (change.node != kNobody && (!to || to->role != CONSENSUS_VOTER))
    return Result<void>(fail(Errc::kNotFound, fmt::format("node {} is not a voter", change.node)));
  return ask([&to](consensus* c) { return consensus_transfer(c, to ? to->id : 0); });
}

Changes::Outcome Changes::remove(Change& change) {
  const auto member = find(change.node);
  if (!member && change.asked == 0)
    return Result<void>(
        fail(Errc::kNotFound, fmt::format("node {} is not a member of the cluster", change.node)));
  if (!member) {
    fill_up_votes();
    return done();
  }
  if (member->role == CONSENSUS_VOTER && voters() == 1)
    return Result<void>(
        fail(Errc::kConflict, fmt::format("node {} is the only voter", change.node)));
  // The leader hands over instead, which cancels the order, and the caller asks its successor.
  if (change.asked++ > 0 && member->id == engine_.self()) return no_successor();
  return ask([&member](consensus* c) { return consensus_remove(c, member->id); });
}

/// A spare takes the place of a voter that was removed, or makes the number odd.
void Changes::fill_up_votes() {
  if (!wants_voter()) return;
  for (const consensus_member& m : engine_.members())
    if (m.role == CONSENSUS_STANDBY)
      return waiting_.push_back({Kind::kPromote, node_of(m.id), 0, {}, {}});
}

Changes::Outcome Changes::go_on(Change& change) {
  switch (change.kind) {
    case Kind::kAdmit:
      return admit(change);
    case Kind::kRemove:
      return remove(change);
    case Kind::kTransfer:
      return transfer(change);
    case Kind::kPromote:
      break;
  }
  const auto member = find(change.node);
  if (!member)
    return Result<void>(
        fail(Errc::kNotFound, fmt::format("node {} is not a member of the cluster", change.node)));
  return assign_vote(change, *member);
}

void Changes::stepped(const consensus_status& status) {
  if (waiting_.empty() || status.changing != 0) return;
  if (status.committed_in_term == 0 && waiting_.front().kind != Kind::kTransfer) {
    std::uint64_t index = 0;
    if (status.applied == status.last)
      (void)ask([&index](consensus* c) { return consensus_propose(c, "", 0, &index); });
    return;
  }
  // Asked for first, since the call may take further steps, which come here again.
  const Outcome outcome = go_on(waiting_.front());
  if (!outcome) return;
  const Change change = std::move(waiting_.front());
  waiting_.pop_front();
  if (change.done)
    *outcome ? change.done(status.members_index) : change.done(fail(outcome->error()));
  engine_.step([](consensus*) {});  // for the next one
}

void Changes::fail_all(const consensus_status& status) {
  for (const Change& change : std::exchange(waiting_, {})) {
    if (!change.done) continue;
    const bool handed_over = change.kind == Kind::kTransfer && change.asked > 0;
    if (handed_over) {
      change.done(status.members_index);
    } else {
      change.done(fail(
          Errc::kCancelled,
          "this node lost the quorum leadership; the change may or may not have been committed"));
    }
  }
}

}  // namespace spool::quorum
