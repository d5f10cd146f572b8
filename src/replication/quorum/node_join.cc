#include <algorithm>
#include <iterator>
#include <random>
#include <utility>

#include <fmt/format.h>

#include "base/uuid.h"
#include "replication/quorum/node.h"
#include "replication/quorum/snapshot_file.h"

namespace spool::quorum {

namespace {

constexpr std::int64_t kAnswerMs = 500;
constexpr std::int64_t kRoundMs = 50;
constexpr int kQuietRounds = 40;
constexpr std::int64_t kApplyMs = 100;
/// After so long without a leader a member asks whether it still is one.
constexpr std::int64_t kLeaderlessMs = 1500;
constexpr std::int64_t kLookMs = 500;
/// The library does not send a snapshot of entry 1: it believes that it still has that entry.
constexpr std::uint64_t kFirstIndex = 2;
/// How long it counts that a member answered, or did not.
constexpr std::int64_t kAskedMs = 2000;

State state_before_joining(const Options& options) {
  if (!options.first_snapshot) return State::kNew;
  return options.first_snapshot_optional ? State::kWithSettings : State::kWithTopics;
}

}  // namespace

std::string Node::own_address() const {
  for (const Member& m : options_.peers)
    if (m.id == channel_.self()) return net::format_address(m.address);
  return "localhost:0";  // alone: nobody connects there
}

void Node::member_of(const std::string& cluster_id) {
  channel_.set_cluster_id(cluster_id);
  if (events_.member) events_.member(cluster_id);
}

/// Begins a cluster with this node as its only voter. The vote file comes last: without it the
/// others do not count.
Result<void> Node::found() {
  const std::string id = options_.cluster_id.empty() ? Uuid::random().text() : options_.cluster_id;
  const Promise promise{id, channel_.self(), new_life(), 1, 0, true};
  std::size_t size = 0;
  void* members =
      consensus_first_members(member_id(promise.node, promise.life), own_address().c_str(), &size);
  const Snapshot first{kFirstIndex, 1, kFirstIndex, std::string(static_cast<char*>(members), size),
                       options_.first_snapshot.value_or(machine_.snapshot())};
  std::free(members);
  TRY(write_snapshot(fs_, options_.dir, first, Durability::kSynced));
  TRY(LogFile::create(fs_, options_.dir, kFirstIndex, 1, Durability::kSynced));
  TRY_ASSIGN(auto vote, VoteFile::create(fs_, options_.dir, promise));
  member_of(id);
  TRY(engine_.start(std::move(vote), own_address()));
  look_for_leader();
  return {};
}

/// A member-to-be of a cluster that exists: it listens to the leader, and has no vote.
Result<void> Node::become_applicant(const std::string& cluster_id) {
  const std::string snapshot = join_path(options_.dir, "spool.quorum-snapshot");
  if (const auto gone = fs_.unlink(snapshot); !gone && gone.error().code != Errc::kNotFound)
    return fail(gone.error());
  TRY(LogFile::create(fs_, options_.dir, 0, 0, Durability::kSynced));
  TRY_ASSIGN(auto vote, VoteFile::create(fs_, options_.dir,
                                         {cluster_id, channel_.self(), new_life(), 0, 0, false}));
  member_of(cluster_id);
  TRY(engine_.start(std::move(vote), own_address()));
  apply_for_membership();
  look_for_leader();
  return {};
}

// --- a new directory

void Node::ask_peers() {
  answers_.clear();
  for (const Member& m : options_.peers) {
    if (m.id == channel_.self()) continue;
    answers_[m.id] = std::nullopt;
    channel_.call(m.id, peer::Kind::kRaft, encode(Question{}), kAnswerMs,
                  [this, loop = loop_, id = m.id](Result<std::string> got) {
                    loop->post([this, id, got = std::move(got)] {
                      if (closing_ || engine_.started()) return;
                      answers_[id] = got ? decode_answer(*got) : std::nullopt;
                    });
                  });
  }
  loop_->after(kRoundMs, [this] { on_answers(); });
}

void Node::on_answers() {
  if (closing_ || refused_ || engine_.started()) return;
  const auto again = [this](const std::string& why) {
    // Nodes that are started together need no word about it.
    if (++rounds_ > kQuietRounds && std::exchange(told_notice_, why) != why) notice(why);
    ask_peers();
  };
  std::vector<NodeId> founders;  // whose topics the cluster begins with
  std::vector<NodeId> own_peers{channel_.self()};
  std::string silent;
  const State own = state_before_joining(options_);
  if (own == State::kWithTopics) founders.push_back(channel_.self());
  for (const auto& [id, answer] : answers_) {
    own_peers.push_back(id);
    if (answer && answer->state == State::kMember) {
      if (own == State::kWithTopics && answer->cluster_id != options_.former_cluster)
        return refuse({Errc::kConflict, 0,
                       fmt::format("cannot join: '{}' has topics of its own, and node {} already "
                                   "belongs to cluster {}; start this node with an empty directory",
                                   options_.dir, id, answer->cluster_id)});
      ask_next_ = id;  // which knows the leader, and its address
      if (const auto done = become_applicant(answer->cluster_id); !done) end_process(done.error());
      return;
    }
    if (!answer) silent += fmt::format("{}{}", silent.empty() ? "" : ", ", id);
    if (answer && answer->state == State::kWithTopics) founders.push_back(id);
  }
  if (!silent.empty())
    return again(
        fmt::format("a new cluster needs all of its nodes to start; waiting for {}", silent));
  std::sort(own_peers.begin(), own_peers.end());
  for (const auto& [id, answer] : answers_)
    if (answer->peers != own_peers)
      return again(fmt::format(
          "node {} has a different list of peers; start all nodes with the same --peers", id));
  if (founders.size() > 1)
    return refuse(
        {Errc::kConflict, 0,
         fmt::format(
             "nodes {} and {} both have topics; only one node of a new cluster may start with data",
             founders[0], founders[1])});
  // Without topics, the lowest node with settings is next in line.
  std::ranges::copy_if(own_peers, std::back_inserter(founders), [&](NodeId id) {
    return (id == channel_.self() ? own : answers_[id]->state) == State::kWithSettings;
  });
  const NodeId founder = founders.empty() ? own_peers.front() : founders.front();
  if (founder != channel_.self()) return ask_peers();
  if (const auto done = found(); !done) end_process(done.error());
}

// --- a member-to-be

void Node::apply_for_membership() {
  if (closing_ || refused_ || engine_.promise().settled) return;
  std::vector<NodeId> others;
  for (const auto& list : {options_.peers, members()})
    for (const Member& m : list)
      if (m.id != channel_.self()) others.push_back(m.id);
  if (told_.leader != kNobody && told_.leader != channel_.self()) ask_next_ = told_.leader;
  if (ask_next_ == kNobody && !others.empty())
    ask_next_ = others[std::random_device()() % others.size()];
  if (ask_next_ != kNobody)
    channel_.call(std::exchange(ask_next_, kNobody), peer::Kind::kRaft,
                  encode(Application{engine_.self(), own_address()}), kAnswerMs,
                  [this, loop = loop_](Result<std::string> got) {
                    loop->post([this, got = std::move(got)] {
                      const auto verdict = got ? decode_verdict(*got) : std::nullopt;
                      if (closing_ || !verdict) return;
                      if (const auto address = net::parse_address(verdict->address)) {
                        channel_.set_peer(verdict->leader, *address);
                        ask_next_ = verdict->leader;
                      }
                      if (!verdict->refusal.empty()) refuse({Errc::kConflict, 0, verdict->refusal});
                    });
                  });
  loop_->after(kApplyMs, [this] { apply_for_membership(); });
}

// --- a member

/// One that was removed may hear of no leader any more. That it does not find itself among the
/// members proves nothing: what it knows of them may be old.
void Node::look_for_leader() {
  if (closing_ || refused_) return;
  loop_->after(kLookMs, [this] { look_for_leader(); });
  const bool leaderless =
      told_.leader == kNobody && loop_->now_ms() - leaderless_since_ >= kLeaderlessMs;
  if (!engine_.promise().settled || (included_ && !leaderless)) return;
  for (const Member& m : members())
    if (m.id != channel_.self())
      channel_.call(m.id, peer::Kind::kRaft, encode(Question{engine_.self()}), kAnswerMs,
                    [this, loop = loop_](Result<std::string> got) {
                      loop->post([this, got = std::move(got)] {
                        const auto answer = got ? decode_answer(*got) : std::nullopt;
                        if (!closing_ && answer && answer->unknown_to_leader) refuse_as_removed();
                      });
                    });
}

Answer Node::answer(const Question& question) const {
  Answer out;
  if (!engine_.started()) {
    out.state = state_before_joining(options_);
    for (const Member& m : options_.peers)
      out.peers.push_back(m.id);
    std::sort(out.peers.begin(), out.peers.end());
    return out;
  }
  out.state = State::kMember;
  out.member = engine_.self();
  out.cluster_id = engine_.promise().cluster_id;
  out.leader = told_.leader;
  const auto members = engine_.members();
  out.unknown_to_leader =
      told_.ready && question.from != 0 &&
      std::none_of(members.begin(), members.end(),
                   [&question](const consensus_member& m) { return m.id == question.from; });
  return out;
}

/// A node whose directory was emptied comes back as another member. Not beside the one that it was:
/// that would lose its directory to a slip in --node-id. No verdict yet: the applicant asks again.
std::optional<Verdict> Node::judge_beside(const Application& application,
                                          const consensus_member& member) {
  if (member.id == application.from || application.address == member.address) return std::nullopt;
  const NodeId node = node_of(member.id);
  const Verdict lives{
      .refusal = fmt::format(
          "node {} is already running at {}; stop it first, or give this node another --node-id",
          node, member.address)};
  if (node == channel_.self()) return lives;
  Asked& asked = asked_[member.id];
  if (asked.at_ms == 0 || loop_->now_ms() - asked.at_ms > kAskedMs) {
    asked = {loop_->now_ms(), std::nullopt};
    channel_.call(node, peer::Kind::kRaft, encode(Question{}), kAnswerMs,
                  [this, loop = loop_, id = member.id](const Result<std::string>& got) {
                    // Where the node moved it may be the applicant that answers.
                    const auto answer = got ? decode_answer(*got) : std::nullopt;
                    loop->post([this, id, lives = answer && answer->member == id] {
                      if (!closing_) asked_[id].lives = lives;
                    });
                  });
  }
  if (!asked.lives) return Verdict();
  return *asked.lives ? std::optional(lives) : std::nullopt;
}

Verdict Node::judge(const Application& application) {
  if (!told_.ready) {
    for (const Member& m : members())
      if (m.id == told_.leader) return {m.id, net::format_address(m.address), {}};
    return {};
  }
  const NodeId node = node_of(application.from);
  if (!net::parse_address(application.address))
    return {.refusal = fmt::format("'{}' is not a valid address", application.address)};
  for (const consensus_member& m : engine_.members())
    if (application.address == m.address && node_of(m.id) != node)
      return {.refusal = fmt::format("node {} already has the address {}", node_of(m.id),
                                     application.address)};
  for (const consensus_member& m : engine_.members())
    if (node_of(m.id) == node)
      if (auto verdict = judge_beside(application, m)) return *std::move(verdict);
  changes_.admit(application.from, application.address);
  engine_.step([](consensus*) {});
  return {};
}

}  // namespace spool::quorum
