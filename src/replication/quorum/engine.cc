#include "replication/quorum/engine.h"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "replication/quorum/snapshot_file.h"

namespace spool::quorum {

namespace {

/// A turn that comes so much too late was not for want of a message.
constexpr std::int64_t kLateMs = 20;
/// For a snapshot to reach a node.
constexpr std::int64_t kInstallMs = 60000;

Engine& of(void* self) {
  return *static_cast<Engine*>(self);
}

consensus_snapshot borrow(const Snapshot& s) {
  return {s.index,          s.term,         s.members_index, s.members.data(),
          s.members.size(), s.state.data(), s.state.size()};
}

std::string text(const void* data, std::size_t size) {
  return size == 0 ? std::string() : std::string(static_cast<const char*>(data), size);
}

}  // namespace

void end_process(const Error& why) {
  (void)std::fprintf(stderr,
                     "spool: %s: exiting, because this node cannot persist its quorum state\n",
                     why.message().c_str());
  std::_Exit(EXIT_FAILURE);
}

Engine::Engine(std::shared_ptr<net::Loop> loop, Fs& fs, const Options& options,
               peer::Channel& channel, StateMachine& machine, Handlers handlers)
    : loop_(std::move(loop)),
      fs_(fs),
      options_(options),
      channel_(channel),
      machine_(machine),
      handlers_(std::move(handlers)),
      clock_(kLateMs, 2 * options.heartbeat_ms) {}

Engine::~Engine() {
  CHECK(consensus_ == nullptr);
}

Result<void> Engine::start(std::unique_ptr<VoteFile> vote, const std::string& address) {
  vote_ = std::move(vote);
  promise_ = vote_->promise();
  if (options_.restored) restored_.emplace();
  TRY_ASSIGN(const auto snapshot, quorum::read_snapshot(fs_, options_.dir));
  struct Loaded {
    std::uint64_t term;
    std::uint8_t type;
    std::string data;
  };
  std::vector<Loaded> loaded;
  TRY_ASSIGN(auto log, LogFile::open(fs_, options_.dir, snapshot ? snapshot->index : 0,
                                     snapshot ? snapshot->term : 0,
                                     [&loaded](std::uint64_t, const LogEntry& e) {
                                       loaded.push_back({e.term, e.type, std::string(e.data)});
                                     }));
  std::vector<consensus_entry> entries;
  entries.reserve(loaded.size());
  for (const Loaded& e : loaded)
    entries.push_back({e.term, e.type, e.data.data(), e.data.size()});
  const std::uint64_t first = log->first();
  disk_ = std::make_unique<Disk>(std::move(log), [](const Error& why) { end_process(why); });
  const consensus_snapshot borrowed = snapshot ? borrow(*snapshot) : consensus_snapshot{};
  const consensus_options options{
      .id = self(),
      .address = address.c_str(),
      .election_ms = static_cast<unsigned>(options_.election_ms),
      .heartbeat_ms = static_cast<unsigned>(options_.heartbeat_ms),
      .snapshot_after = std::max(options_.snapshot_after, 1U),
      .keep_behind = std::max(options_.keep_behind, 1U),
      .term = promise().term,
      .vote = promise().vote,
      .snapshot = snapshot ? &borrowed : nullptr,
      .first = first,
      .entries = entries.data(),
      .entry_count = entries.size(),
  };
  clock_.begin(steady_ms());
  const consensus_host outside = host();
  stepping_ = true;
  consensus_ = consensus_start(&outside, &options);
  stepping_ = false;
  if (consensus_ == nullptr)
    return fail(
        Errc::kCorrupt, fmt::format("the quorum files in '{}' are inconsistent", options_.dir),
        {"remove all spool.quorum* files there and restart this node to rejoin the cluster"});
  step([](consensus*) {});
  return {};
}

consensus_host Engine::host() {
  return {
      .self = this,
      .now = [](void* self) { return static_cast<std::uint64_t>(of(self).clock_.now()); },
      .promise = [](void* self, std::uint64_t term,
                    std::uint64_t vote) { of(self).store_promise(term, vote); },
      .send = [](void* self, std::uint64_t to, const char* /*address*/,
                 const consensus_message* message) { of(self).send(to, *message); },
      .append = [](void* self, const consensus_entry* entries, unsigned count,
                   void* request) { of(self).append(entries, count, request); },
      .truncate =
          [](void* self, std::uint64_t index) {
            of(self).when_done(
                [index](LogFile& log) -> Result<void> {
                  log.truncate(index);
                  return {};
                },
                nullptr);
          },
      .store_snapshot =
          [](void* self, const consensus_snapshot* snapshot, int installed, unsigned keep,
             void* request) { of(self).store_snapshot(*snapshot, installed != 0, keep, request); },
      .read_snapshot = [](void* self, void* request) { of(self).read_snapshot(request); },
      .apply =
          [](void* self, std::uint64_t index, const void* command, std::size_t size) {
            of(self).handlers_.apply(index, {static_cast<const char*>(command), size});
          },
      .take_snapshot = [](void* self, std::size_t* size) -> const void* {
        of(self).state_ = of(self).machine_.snapshot();
        *size = of(self).state_.size();
        return of(self).state_.data();
      },
      .restore =
          [](void* self, const void* state, std::size_t size) {
            const auto restored =
                of(self).machine_.restore({static_cast<const char*>(state), size});
            if (!restored) end_process(restored.error());
          },
  };
}

void Engine::step(const std::function<void(consensus*)>& call) {
  if (consensus_ == nullptr) return;
  clock_.turn(steady_ms());
  call(consensus_);
  if (restored_ && status().leads != 0) end_doubt();
  again_ = true;
  if (stepping_) return;
  stepping_ = true;
  while (std::exchange(again_, false))
    handlers_.stepped();
  stepping_ = false;
  arm();
}

void Engine::end_doubt() {
  restored_.reset();
  handlers_.caught_up();
}

/// The timer is for elections, heartbeats, and a leader that has lost the others: who is alone
/// needs none.
void Engine::arm() {
  if (timer_) loop_->cancel(*std::exchange(timer_, std::nullopt));
  const consensus_status now = status();
  if (consensus_ == nullptr || stopped_ || now.alone != 0) return clock_.expect_nothing();
  if (now.leads != 0) clock_.skip_nothing();  // heartbeats must not wait
  const auto deadline = static_cast<std::int64_t>(consensus_deadline(consensus_));
  clock_.expect(deadline);
  // The clock may have gone on since the loop looked at its own.
  timer_ = loop_->after(std::max<std::int64_t>(deadline - clock_.now(), 1), [this] {
    timer_.reset();
    step([](consensus* c) { consensus_tick(c); });
  });
}

void Engine::stop(std::function<void()> done) {
  stopped_ = std::move(done);
  if (timer_) loop_->cancel(*std::exchange(timer_, std::nullopt));
  finish_stop();
}

void Engine::finish_stop() {
  if (owed_ > 0) return;
  if (consensus_ != nullptr) consensus_stop(std::exchange(consensus_, nullptr));
  disk_.reset();
  stopped_();
}

consensus_status Engine::status() const {
  consensus_status out{};
  if (consensus_ != nullptr) consensus_get_status(consensus_, &out);
  return out;
}

std::vector<consensus_member> Engine::members() const {
  std::vector<consensus_member> out;
  consensus_member member{};
  for (unsigned i = 0; consensus_ != nullptr && consensus_get_member(consensus_, i, &member) != 0;
       ++i)
    out.push_back(member);
  return out;
}

void Engine::settle() {
  if (std::exchange(promise_.settled, true)) return;
  when_done([this](LogFile&) { return vote_->settle(); }, nullptr);
}

/// The one write for which this thread waits, and so do those who want the vote.
void Engine::store_promise(std::uint64_t term, std::uint64_t vote) {
  promise_.term = term;
  promise_.vote = vote;
  // While disks are slow all would stand, one after the other, before they hear of each other.
  if (vote == self())
    for (const consensus_member& m : members())
      if (m.role == CONSENSUS_VOTER && m.id != self())
        channel_.send(node_of(m.id), peer::Kind::kRaft, encode(Candidacy{term}));
  const std::int64_t before = steady_ms();
  if (const auto stored = vote_->store(promise_); !stored) end_process(stored.error());
  // The others' disks are as busy, perhaps: they get the same time before another election.
  clock_.skip(2 * (steady_ms() - before));
}

void Engine::yield(const Candidacy& other) {
  if (other.term <= yielded_) return;
  yielded_ = other.term;
  clock_.skip(2 * options_.election_ms);
}

// --- messages

void Engine::send(MemberId to, const consensus_message& message) {
  const NodeId node = node_of(to);
  if (node == channel_.self() || silent()) return;
  if (restored_ && message.type == CONSENSUS_VOTE) restored_->saw_candidate(self(), message);
  std::string bytes = encode(Envelope{self(), to}, message);
  if (message.type != CONSENSUS_INSTALL)
    return channel_.send(node, peer::Kind::kRaft, std::move(bytes));
  // While it is under way the library would send it again with each heartbeat.
  if (!installing_.insert(to).second) return;
  channel_.call(node, peer::Kind::kRaft, std::move(bytes), kInstallMs,
                [this, loop = loop_, to](const Result<std::string>&) {
                  loop->post([this, to] { installing_.erase(to); });
                });
}

void Engine::receive(NodeId from, std::string bytes) {
  if (consensus_ == nullptr || stopped_ || silent()) return;
  const auto message = decode(bytes);
  if (!message || from == peer::kAnybody || node_of(message->envelope.from) != from) {
    handlers_.notice(fmt::format("node {} sent a malformed quorum message", from));
    return;
  }
  if (message->envelope.to != self()) return;  // meant for a former life of this node
  if (const consensus_message& m = message->message;
      restored_ && (m.type == CONSENSUS_VOTE || m.type == CONSENSUS_VOTED)) {
    const MemberId candidate = m.type == CONSENSUS_VOTE ? message->envelope.from : self();
    if (m.type == CONSENSUS_VOTE) restored_->saw_candidate(candidate, m);
    if (!restored_->may_elect(candidate, self(), members())) return;
  }
  if (const consensus_message& m = message->message; m.type == CONSENSUS_APPENDED && m.other == 0) {
    Progress& follower = progress_[message->envelope.from];
    follower = {m.term, m.index, loop_->now_ms(), follower.caught_up_ms};
    if (m.index >= status().last) follower.caught_up_ms = follower.contact_ms;
  }
  if (const consensus_message& m = message->message; m.type == CONSENSUS_APPENDED && m.other != 0 &&
                                                     status().leads != 0 &&
                                                     m.term == status().term) {
    // Within a term the library never sends entries again that a follower has acknowledged.
    const auto known = progress_.find(message->envelope.from);
    if (known != progress_.end() && known->second.term == m.term &&
        m.index < known->second.stored && m.other <= known->second.stored) {
      handlers_.notice(fmt::format(
          "node {} has lost metadata that it had acknowledged, as after a restore from "
          "a backup; starting an election so that it catches up. Partitions with no other "
          "replica return to the backup's end offset; reset their consumer groups",
          from));
      return step(consensus_step_down);
    }
  }
  auto received = CONSENSUS_TAKEN;
  step([&](consensus* c) {
    received = consensus_receive(c, message->envelope.from, std::to_string(from).c_str(),
                                 &message->message);
  });
  if (restored_ && RestoredVoter::has_caught_up(message->message, status())) end_doubt();
  if (received == CONSENSUS_LATER) held_ = {from, std::move(bytes)};
  if (received == CONSENSUS_INVALID)
    handlers_.notice(fmt::format("node {} sent a message that violates the quorum protocol", from));
  if (received == CONSENSUS_CONFLICT)
    end_process(
        {Errc::kCorrupt, 0,
         fmt::format(
             "the metadata log of quorum leader {} conflicts with entries committed on this node",
             from)});
}

// --- files

void Engine::when_done(Disk::Job job, std::function<void(consensus*)> call) {
  ++owed_;
  disk_->run(std::move(job), [this, call = std::move(call)] {
    loop_->post([this, call] {
      --owed_;
      if (call) step(call);
      if (stopped_) finish_stop();
    });
  });
}

void Engine::append(const consensus_entry* entries, unsigned count, void* request) {
  when_done(
      [entries, count](LogFile& log) -> Result<void> {
        for (unsigned i = 0; i < count; ++i)
          log.append({entries[i].term,
                      static_cast<std::uint8_t>(entries[i].type),
                      {static_cast<const char*>(entries[i].data), entries[i].size}});
        return {};
      },
      [request](consensus* c) { consensus_appended(c, request); });
}

void Engine::store_snapshot(const consensus_snapshot& from, bool installed, unsigned keep,
                            void* request) {
  const auto stored = std::make_shared<bool>(true);
  when_done(
      [this, from, installed, keep, stored](LogFile& log) -> Result<void> {
        const Snapshot snapshot{from.index, from.term, from.members_index,
                                text(from.members, from.members_size),
                                text(from.state, from.state_size)};
        if (const auto written = write_snapshot(fs_, options_.dir, snapshot); !written) {
          // The log has all of it, too.
          *stored = installed || written.error().code != Errc::kNoSpace;
          return *stored ? written : Result<void>();
        }
        if (installed) return log.begin_after(from.index, from.term);
        return log.drop_before(from.index > keep ? from.index - keep + 1 : 1);
      },
      [this, request, stored](consensus* c) {
        consensus_snapshot_stored(c, request, *stored ? 1 : 0);
        if (auto held = std::exchange(held_, std::nullopt))
          loop_->post([this, held = std::move(*held)] { receive(held.first, held.second); });
      });
}

void Engine::read_snapshot(void* request) {
  const auto read = std::make_shared<std::optional<Snapshot>>();
  when_done(
      [this, read](LogFile&) -> Result<void> {
        TRY_ASSIGN(*read, quorum::read_snapshot(fs_, options_.dir));
        return {};
      },
      [read, request](consensus* c) {
        const consensus_snapshot borrowed = *read ? borrow(**read) : consensus_snapshot{};
        consensus_snapshot_read(c, request, *read ? &borrowed : nullptr);
      });
}

}  // namespace spool::quorum
