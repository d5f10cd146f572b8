#include "replication/quorum/node.h"

#include <algorithm>
#include <future>
#include <utility>

#include <fmt/format.h>

namespace spool::quorum {

namespace {

/// When the leader is dead the first voter stands at once, and the next ones so much later each:
/// together they would split the votes.
constexpr std::int64_t kTakeOverMs = 50;
/// For a change of the members: a new voter must catch up.
constexpr std::int64_t kOrderMs = 60000;
constexpr std::int64_t kDescribeMs = 2000;
/// A node that is cut off stops serving after this long anyway.
constexpr std::int64_t kRemovedMs = 3000;

}  // namespace

Node::Node(Fs& fs, const Options& options, peer::Channel& channel, StateMachine& machine,
           Events events)
    : fs_(fs),
      options_(options),
      channel_(channel),
      machine_(machine),
      events_(std::move(events)),
      engine_(loop_, fs, options_, channel, machine,
              {.apply = [this](std::uint64_t index,
                               std::string_view command) { apply(index, command); },
               .stepped = [this] { stepped(); },
               .notice = [this](const std::string& text) { notice(text); },
               .caught_up =
                   [this] {
                     if (events_.caught_up) events_.caught_up();
                   }}),
      changes_(engine_) {}

Result<void> Node::start() {
  thread_ = std::thread([this] { loop_->run(); });
  std::promise<Result<void>> recovered;
  loop_->post([this, &recovered] { recovered.set_value(recover()); });
  TRY(recovered.get_future().get());
  channel_.serve(peer::Kind::kRaft, [this, loop = loop_](NodeId from, std::string request,
                                                         const peer::Channel::Reply& reply) {
    loop->post([this, from, reply, request = std::move(request)]() mutable {
      on_request(from, std::move(request), reply);
    });
  });
  channel_.on_gone(
      [this, loop = loop_](NodeId node) { loop->post([this, node] { on_gone(node); }); },
      peer::Kind::kRaft);
  return {};
}

Node::~Node() {
  if (!thread_.joinable()) return;
  channel_.serve(peer::Kind::kRaft, nullptr);
  channel_.on_gone(nullptr, peer::Kind::kRaft);
  loop_->post([this] {
    closing_ = true;
    fail_proposals();
    changes_.fail_all(engine_.status());
    engine_.stop([this] { loop_->stop(); });
  });
  thread_.join();
}

Result<void> Node::recover() {
  TRY_ASSIGN(auto vote, VoteFile::open(fs_, options_.dir));
  if (!vote) {
    const bool alone = std::all_of(options_.peers.begin(), options_.peers.end(),
                                   [this](const Member& m) { return m.id == channel_.self(); });
    if (alone) return found();
    ask_peers();
    return {};
  }
  if (vote->promise().node != channel_.self())
    return fail(Errc::kConflict,
                fmt::format("'{}' belongs to node {} of its cluster, but this is node {}",
                            options_.dir, vote->promise().node, channel_.self()),
                {"correct --node-id or -d"});
  const bool settled = vote->promise().settled;
  member_of(vote->promise().cluster_id);
  TRY(engine_.start(std::move(vote), own_address()));
  if (!settled) apply_for_membership();
  tell_others_of_begin();
  look_for_leader();
  return {};
}

/// Killed and back at once, it may have led a moment ago, and nobody has found its port refusing.
void Node::tell_others_of_begin() {
  for (const Member& m : members())
    if (m.id != channel_.self())
      channel_.send(m.id, peer::Kind::kRaft, std::string(1, static_cast<char>(kBegun)));
}

void Node::notice(const std::string& text) const {
  if (events_.notice) events_.notice(text);
}

void Node::refuse(Error why) {
  if (std::exchange(refused_, true)) return;
  events_.refused ? events_.refused(why) : notice(why.message());
}

void Node::refuse_as_removed() {
  refuse({Errc::kConflict, 0,
          fmt::format("node {} was removed from its cluster, or replaced; to rejoin with its "
                      "records, delete the spool.quorum* files in '{}' and start it again. After "
                      "--new-cluster on another node, start it with an empty directory instead",
                      channel_.self(), options_.dir)});
  if (own_removal_) own_removal_(engine_.status().members_index);
}

// --- commands

void Node::propose(std::string command, Done done) {
  loop_->post([this, command = std::move(command), done = std::move(done)]() mutable {
    if (closing_) return done(fail(Errc::kCancelled, "this node is shutting down"));
    if (command.size() > kCommandBytesMax)
      return done(fail(Errc::kTooLarge,
                       fmt::format("a metadata change of {} bytes is too large", command.size())));
    const char* problem = "this node is not the quorum leader";
    Proposal proposal{0, engine_.status().term, std::move(done)};
    engine_.step([&](consensus* c) {
      problem = consensus_propose(c, command.data(), command.size(), &proposal.index);
      // Before anything is applied: that takes the disk, and so another step.
      if (problem == nullptr) proposals_.push_back(std::move(proposal));
    });
    if (problem != nullptr) proposal.done(fail(Errc::kConflict, problem));
  });
}

void Node::apply(std::uint64_t index, std::string_view command) {
  if (!command.empty()) machine_.apply(index, command);
  // What a later leader put at that index is another command.
  const consensus_status status = engine_.status();
  if (proposals_.empty() || proposals_.front().index != index || status.leads == 0 ||
      status.term != proposals_.front().term)
    return;
  applied_.emplace_back(std::move(proposals_.front().done), index);
  proposals_.pop_front();
}

void Node::fail_proposals() {
  for (const Proposal& proposal : std::exchange(proposals_, {}))
    proposal.done(fail(
        Errc::kCancelled,
        "this node lost the quorum leadership; the change may or may not have been committed"));
}

void Node::stepped() {
  for (const auto& [done, index] : std::exchange(applied_, {}))
    done(index);
  const consensus_status status = engine_.status();
  if (!proposals_.empty() && (status.leads == 0 || status.term != proposals_.front().term))
    fail_proposals();
  look_at_members(status);
  look_at_leader(status);
  if (closing_) return;
  if (told_.ready) {
    changes_.stepped(status);
  } else {
    changes_.fail_all(status);
  }
}

void Node::look_at_leader(const consensus_status& status) {
  if (status.leads != 0 && (told_.leader != channel_.self() || told_.term != status.term))
    led_since_ = status.last;
  const Leadership now{.leader = status.leader == 0 ? kNobody : node_of(status.leader),
                       .term = status.term,
                       .ready = status.leads != 0 && status.applied >= led_since_};
  if (now == told_) return;
  if (now.leader == kNobody && told_.leader != kNobody) leaderless_since_ = loop_->now_ms();
  told_ = now;
  {
    const std::lock_guard guard(mutex_);
    leadership_ = now;
  }
  if (events_.leadership) events_.leadership(now);
}

void Node::look_at_members(const consensus_status& status) {
  if (status.changing != 0 && told_members_) return;
  if (told_members_ == status.members_index) return;
  std::vector<Member> members;
  bool included = false;
  for (const consensus_member& m : engine_.members()) {
    const auto address = net::parse_address(m.address);
    if (!address) end_process(address.error());
    members.push_back(
        {node_of(m.id), *address, m.role == CONSENSUS_VOTER ? Role::kVoter : Role::kSpare});
    if (m.id == engine_.self()) included = m.role != CONSENSUS_SPARE;
    if (node_of(m.id) != channel_.self()) channel_.set_peer(node_of(m.id), *address);
  }
  if (members.empty()) return;  // a new node that nobody has told anything yet
  std::sort(members.begin(), members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  told_members_ = status.members_index;
  {
    const std::lock_guard guard(mutex_);
    members_ = members;
  }
  if (events_.members) events_.members(members);
  if (included && status.changing == 0) engine_.settle();
  included_ = included;
}

// --- members

void Node::want(const Order& order, Done done) {
  loop_->post([this, order, done = std::move(done)]() mutable {
    if (closing_) return done(fail(Errc::kCancelled, "this node is shutting down"));
    if (told_.ready || told_.leader == kNobody || told_.leader == channel_.self())
      return carry_out(order, std::move(done));
    // Once removed, this node may end before the leader's answer arrives.
    if (order.node == channel_.self() &&
        (order.wish == Wish::kRemove || order.wish == Wish::kForceRemove)) {
      done = [once = std::make_shared<std::once_flag>(), done = std::move(done)](
                 const Result<std::uint64_t>& outcome) { std::call_once(*once, done, outcome); };
      own_removal_ = done;
    }
    channel_.call(told_.leader, peer::Kind::kRaft, encode(order), kOrderMs,
                  [loop = loop_, done = std::move(done)](const Result<std::string>& got) {
                    auto outcome =
                        got ? decode_outcome(*got) : Result<std::uint64_t>(fail(got.error()));
                    // When this node ends, its thread is gone: the caller hears of it from here.
                    done(std::move(outcome));
                  });
  });
}

void Node::carry_out(const Order& order, Done done) {
  if (!told_.ready)
    return done(fail(Errc::kUnreachable, "the quorum has no leader",
                     {"check that a majority of the nodes is running"}));
  if (order.wish == Wish::kRemove && events_.may_remove)
    if (auto may = events_.may_remove(order.node); !may) return done(fail(may.error()));
  if (order.wish == Wish::kRemove || order.wish == Wish::kForceRemove)
    done = [this, node = order.node, done = std::move(done)](const Result<std::uint64_t>& index) {
      if (!index) return done(index);
      channel_.call(node, peer::Kind::kRaft, std::string(1, static_cast<char>(kRemoved)),
                    kRemovedMs, [done, index](const Result<std::string>&) { done(index); });
    };
  changes_.carry_out(order, std::move(done));
  engine_.step([](consensus*) {});
}

Description Node::description() const {
  const consensus_status status = engine_.status();
  Description out{told_.leader, status.term, static_cast<std::int64_t>(status.applied) + 1, {}};
  for (const consensus_member& m : engine_.members()) {
    Description::Replica& r = out.replicas.emplace_back();
    r.member = {node_of(m.id), net::parse_address(m.address).value_or(net::Address()),
                m.role == CONSENSUS_VOTER ? Role::kVoter : Role::kSpare};
    const auto found = engine_.progress().find(m.id);
    if (m.id == engine_.self()) {
      r.log_end = static_cast<std::int64_t>(status.last) + 1;
      r.contact_age_ms = r.caught_up_age_ms = 0;
    } else if (found != engine_.progress().end() && found->second.term == status.term) {
      const Engine::Progress& progress = found->second;
      r.log_end = static_cast<std::int64_t>(progress.stored) + 1;
      r.contact_age_ms = loop_->now_ms() - progress.contact_ms;
      if (progress.caught_up_ms) r.caught_up_age_ms = loop_->now_ms() - *progress.caught_up_ms;
    }
  }
  std::ranges::sort(out.replicas, {}, [](const auto& r) { return r.member.id; });
  return out;
}

void Node::describe(std::function<void(Result<Description>)> done) {
  loop_->post([this, done = std::move(done)] {
    if (closing_) return done(fail(Errc::kCancelled, "this node is shutting down"));
    if (told_.ready) return done(description());
    if (told_.leader == kNobody || told_.leader == channel_.self())
      return done(fail(Errc::kUnreachable, "the quorum has no leader",
                       {"check that a majority of the nodes is running"}));
    channel_.call(
        told_.leader, peer::Kind::kRaft, std::string(1, static_cast<char>(kDescribeLog)),
        kDescribeMs, [done, leader = told_.leader](const Result<std::string>& got) {
          if (!got) return done(fail(got.error()));
          if (auto decoded = decode_description(*got)) return done(*std::move(decoded));
          done(fail(Errc::kUnreachable, fmt::format("node {} no longer leads the quorum", leader)));
        });
  });
}

Leadership Node::leadership() const {
  const std::lock_guard guard(mutex_);
  return leadership_;
}

std::vector<Member> Node::members() const {
  const std::lock_guard guard(mutex_);
  return members_;
}

// --- other nodes

void Node::on_gone(NodeId node) {
  if (closing_ || told_.leader != node) return;
  std::int64_t rank = 0;
  std::uint64_t leader = 0;
  for (const consensus_member& m : engine_.members()) {
    if (node_of(m.id) == node) leader = m.id;
    if (m.role == CONSENSUS_VOTER && node_of(m.id) != node && node_of(m.id) < channel_.self())
      ++rank;
  }
  const auto stand = [this, leader, term = told_.term] {
    if (engine_.yielded() > term) return;
    engine_.step([leader](consensus* c) { consensus_leader_died(c, leader); });
  };
  if (rank == 0) return stand();
  loop_->after(rank * kTakeOverMs, stand);
}

void Node::on_request(NodeId from, std::string request, const peer::Channel::Reply& reply) {
  if (closing_) return;
  if (const auto question = decode_question(request)) return reply(encode(answer(*question)));
  if (const auto application = decode_application(request)) {
    if (node_of(application->from) == from) reply(encode(judge(*application)));
    return;
  }
  if (const auto order = decode_order(request)) {
    const auto tell = [reply](const Result<std::uint64_t>& outcome) { reply(encode(outcome)); };
    // An operator need not know who leads.
    return from == peer::kAnybody ? want(*order, tell) : carry_out(*order, tell);
  }
  if (const auto candidacy = decode_candidacy(request)) return engine_.yield(*candidacy);
  if (request.size() == 1 && request[0] == static_cast<char>(kBegun)) return on_gone(from);
  if (request.size() == 1 && request[0] == static_cast<char>(kDescribeLog))
    return reply(told_.ready ? encode(description()) : std::string());
  if (request.size() == 1 && request[0] == static_cast<char>(kRemoved) && from != peer::kAnybody) {
    if (engine_.promise().settled) refuse_as_removed();
    return reply({});
  }
  engine_.receive(from, std::move(request));
  reply({});  // a snapshot has arrived
}

}  // namespace spool::quorum
