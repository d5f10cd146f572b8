#include "quorum.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <vector>

#include "base/check.h"
#include "replication/quorum/consensus.h"

namespace spool::sim {

namespace {

using Index = std::uint64_t;
using Term = std::uint64_t;
/// The node's number, plus kIdsPerDisk for each disk that it has lost.
using MemberId = std::uint64_t;
constexpr MemberId kIdsPerDisk = 10;
constexpr Index kFoundingIndex = 2;
constexpr std::int64_t kRecoveredByMs = 150'000;

std::string copy_of(const void* data, std::size_t size) {
  return size == 0 ? std::string() : std::string(static_cast<const char*>(data), size);
}

struct Entry {
  Term term = 0;
  int type = 0;
  std::string data;
  bool operator==(const Entry&) const = default;
};

std::vector<Entry> copy_entries(const consensus_entry* entries, unsigned count) {
  std::vector<Entry> out;
  for (const consensus_entry& e : std::span(entries, count))
    out.push_back({e.term, e.type, copy_of(e.data, e.size)});
  return out;
}

std::vector<consensus_entry> borrow(const std::vector<Entry>& entries) {
  std::vector<consensus_entry> out;
  for (const Entry& e : entries)
    out.push_back({e.term, e.type, e.data.data(), e.data.size()});
  return out;
}

struct Snapshot {
  Index index = 0;
  Term term = 0;
  Index members_index = 0;
  std::string members;
  std::string state;

  static Snapshot from(const consensus_snapshot& s) {
    return {s.index, s.term, s.members_index, copy_of(s.members, s.members_size),
            copy_of(s.state, s.state_size)};
  }
  [[nodiscard]] consensus_snapshot borrow() const {
    return {index, term, members_index, members.data(), members.size(), state.data(), state.size()};
  }
};

/// The state machine is a hash of all commands.
std::string state_after(const std::string& state, const std::string& command) {
  return std::to_string(std::hash<std::string>()(state + command) % 1'000'000'000'000);
}

struct Message {
  MemberId from = 0;
  consensus_message head{};
  std::vector<Entry> entries;
  Snapshot snapshot;
};

struct Link {
  std::int64_t busy_until = 0;
  std::int64_t cut_until = 0;
  std::int64_t installing_until = 0;
};

class Quorum;

struct Member {
  struct Files {
    Term term = 0;
    MemberId vote = 0;
    Snapshot snapshot;
    Index first = 1;
    std::vector<Entry> log;
  };
  struct Memory {
    consensus* raft = nullptr;
    std::map<Index, Entry> log;  ///< with the entries that are not on disk yet
    Index next = 0;
    Index applied = 0;
    std::string state;
    std::optional<Message> held;
    std::int64_t disk_busy_until = 0;
    std::int64_t timer_ms = 0;
  };
  Quorum* quorum = nullptr;
  MemberId id = 0;
  bool wanted = true;  ///< by the operator, as a voter
  Files files;
  Memory memory;
  std::array<Link, kIdsPerDisk> links;  ///< by the receiving node

  [[nodiscard]] Link& link_to(const Member& other) { return links[other.id % kIdsPerDisk]; }
  [[nodiscard]] consensus_status status() const {
    consensus_status out{};
    if (memory.raft != nullptr) consensus_get_status(memory.raft, &out);
    return out;
  }
  /// What this member's configuration has for the node of `other`; ID 0 if nothing.
  [[nodiscard]] consensus_member find(const Member& other) const {
    consensus_member found{};
    for (unsigned i = 0; consensus_get_member(memory.raft, i, &found) != 0; ++i)
      if (found.id % kIdsPerDisk == other.id % kIdsPerDisk) return found;
    return {};
  }
  [[nodiscard]] bool has_voter(const Member& other) const {
    return find(other).id == other.id && find(other).role == CONSENSUS_VOTER;
  }
};

Member& member_of(void* self) {
  return *static_cast<Member*>(self);
}

class Quorum {
 public:
  explicit Quorum(World& world);
  void run();

 private:
  // In place of Engine.
  static consensus_host host_for(Member& m);
  void start(Member& m);
  void kill(Member& m, std::int64_t for_ms);
  void on_disk(Member& m, std::function<void()> job);
  void append(Member& m, std::vector<Entry> entries, void* request);
  void store_snapshot(Member& m, const Snapshot& snapshot, bool installed, unsigned keep,
                      void* request);
  void send(Member& from, MemberId to, const consensus_message& head);
  void receive(Member& m, const Message& message);
  void arm_timer(Member& m);

  void check(Member& m);
  /// For entries that are stored or sent.
  void check_entries(Index index, const std::vector<Entry>& entries);
  void check_snapshot(MemberId id, const Snapshot& snapshot);
  /// Whether all nodes are voters, and have applied and stored all committed entries.
  [[nodiscard]] bool is_complete() const;

  void propose();
  void change_members(Member& leader);
  void inject_fault(Member& m);
  /// Right after a rare event, a fault is more likely to matter.
  void maybe_fault(Member& m);
  void run_for(std::int64_t ms);

  World& world_;
  std::vector<Member> members_;
  const unsigned snapshot_after_;
  const unsigned keep_behind_;
  enum class Fault : std::uint8_t {
    kKill,
    kIsolate,
    kCutLink,
    kSlowLink,
    kSlowDisk,
    kTransfer,
    kResize,
    kEmptyDisk
  };
  std::vector<Fault> faults_;
  std::int64_t loss_percent_ = 0;
  bool replacing_ = false;
  bool receiving_stale_ = false;
  std::int64_t commands_ = 0;

  std::map<Term, MemberId> leaders_;
  std::map<std::pair<Index, Term>, Entry> entries_;
  std::map<Index, Snapshot> committed_;  ///< what a snapshot at each index must be
};

Quorum::Quorum(World& world)
    : world_(world),
      members_(static_cast<std::size_t>(world.chance(60) ? 3 : world.pick(2, 5))),
      snapshot_after_(static_cast<unsigned>(world.chance(25) ? 4096 : world.pick(2, 16))),
      keep_behind_(snapshot_after_) {
  for (int fault = 0; fault <= static_cast<int>(Fault::kEmptyDisk); ++fault)
    if (world_.chance(60)) faults_.push_back(static_cast<Fault>(fault));
  if (world_.chance(30)) loss_percent_ = world_.pick(1, 15);
  std::size_t size = 0;
  void* const founder = consensus_first_members(1, "1", &size);
  committed_[kFoundingIndex] = {kFoundingIndex, 1, kFoundingIndex, copy_of(founder, size), "0"};
  std::free(founder);
  members_.front().files = {1, 0, committed_[kFoundingIndex], kFoundingIndex + 1, {}};
  for (MemberId id = 0; Member& m : members_) {
    m.quorum = this;
    m.id = ++id;
    start(m);
  }
}

// --- a member

consensus_host Quorum::host_for(Member& member) {
  consensus_host host{};
  host.self = &member;
  host.now = [](void*) { return static_cast<std::uint64_t>(steady_ms()); };
  host.promise = [](void* self, Term term, MemberId vote) {
    member_of(self).files.term = term;
    member_of(self).files.vote = vote;
  };
  host.send = [](void* self, MemberId to, const char*, const consensus_message* message) {
    member_of(self).quorum->send(member_of(self), to, *message);
  };
  host.append = [](void* self, const consensus_entry* entries, unsigned count, void* request) {
    member_of(self).quorum->append(member_of(self), copy_entries(entries, count), request);
  };
  // As in LogFile, a truncation reaches the disk with the next append.
  host.truncate = [](void* self, Index index) { member_of(self).memory.next = index; };
  host.store_snapshot = [](void* self, const consensus_snapshot* snapshot, int installed,
                           unsigned keep, void* request) {
    Member& m = member_of(self);
    m.quorum->store_snapshot(m, Snapshot::from(*snapshot), installed != 0, keep, request);
  };
  host.read_snapshot = [](void* self, void* request) {
    Member& m = member_of(self);
    m.quorum->on_disk(m, [&m, request] {
      const consensus_snapshot snapshot = m.files.snapshot.borrow();
      consensus_snapshot_read(m.memory.raft, request, &snapshot);
    });
  };
  host.apply = [](void* self, Index, const void* command, std::size_t size) {
    std::string& state = member_of(self).memory.state;
    state = state_after(state, copy_of(command, size));
  };
  host.take_snapshot = [](void* self, std::size_t* size) -> const void* {
    *size = member_of(self).memory.state.size();
    return member_of(self).memory.state.data();
  };
  host.restore = [](void* self, const void* state, std::size_t size) {
    member_of(self).memory.state = copy_of(state, size);
  };
  return host;
}

void Quorum::start(Member& m) {
  if (m.memory.raft != nullptr) return;
  Member::Files& files = m.files;
  // As LogFile::open(): a log that does not reach the snapshot, or differs there, is dropped.
  if (const Index at = files.snapshot.index;
      at >= files.first && (at >= files.first + files.log.size() ||
                            files.log[at - files.first].term != files.snapshot.term)) {
    files.log.clear();
    files.first = at + 1;
  }
  world_.trace("{} starts in term {} with snapshot {} and {} entries from {}", m.id, files.term,
               files.snapshot.index, files.log.size(), files.first);
  m.memory.next = files.first;
  for (const Entry& entry : files.log)
    m.memory.log[m.memory.next++] = entry;
  const consensus_snapshot snapshot = files.snapshot.borrow();
  const auto entries = borrow(files.log);
  const std::string address = std::to_string(m.id);
  const consensus_options options{.id = m.id,
                                  .address = address.c_str(),
                                  .election_ms = 500,
                                  .heartbeat_ms = 100,
                                  .snapshot_after = snapshot_after_,
                                  .keep_behind = keep_behind_,
                                  .term = files.term,
                                  .vote = files.vote,
                                  .snapshot = snapshot.index > 0 ? &snapshot : nullptr,
                                  .first = files.first,
                                  .entries = entries.data(),
                                  .entry_count = entries.size()};
  const consensus_host host = host_for(m);
  m.memory.raft = consensus_start(&host, &options);
  world_.must(m.memory.raft != nullptr, "{} cannot start from its files", m.id);
}

/// Leaks the library's state, which cannot be closed while it has requests in progress.
void Quorum::kill(Member& m, std::int64_t for_ms) {
  world_.cancel(&m);
  m.memory = {};
  world_.after(for_ms, [this, &m] { start(m); });
  if (world_.chance(50)) return;
  // As Node::on_gone(), when the others see that its port refuses connections.
  for (std::int64_t rank = 0; Member& other : members_)
    if (other.memory.raft != nullptr)
      world_.after(
          std::max<std::int64_t>(m.link_to(other).busy_until - world_.ms(), 0) + 2 + 50 * rank++,
          [&other, id = m.id] { consensus_leader_died(other.memory.raft, id); }, &other);
}

void Quorum::on_disk(Member& m, std::function<void()> job) {
  std::int64_t& until = m.memory.disk_busy_until;
  until = std::max(until, world_.ms() + world_.pick(1, 8));
  world_.after(until - world_.ms(), std::move(job), &m);
}

void Quorum::append(Member& m, std::vector<Entry> entries, void* request) {
  const Index first = m.memory.next;
  for (const Entry& entry : entries) {
    const Index index = m.memory.next++;
    m.memory.log[index] = entry;
    if (entry.type != CONSENSUS_MEMBERS || entries_.contains({index, entry.term})) continue;
    world_.count("changes of members");
    world_.trace("{} changes the members at index {}", m.id, index);
    world_.must(committed_.rbegin()->second.term >= entry.term,
                "{} changes the members before it has committed in term {}", m.id, entry.term);
    maybe_fault(m);
  }
  on_disk(m, [this, &m, first, request, entries = std::move(entries)] {
    world_.trace("{} stores {} entries from {}", m.id, entries.size(), first);
    std::vector<Entry>& log = m.files.log;
    world_.must(first >= m.files.first && first <= m.files.first + log.size(),
                "{} writes outside its log", m.id);
    check_entries(first, entries);
    log.resize(first - m.files.first);
    log.insert(log.end(), entries.begin(), entries.end());
    consensus_appended(m.memory.raft, request);
  });
}

void Quorum::store_snapshot(Member& m, const Snapshot& snapshot, bool installed, unsigned keep,
                            void* request) {
  world_.count(installed ? "snapshots installed" : "snapshots taken");
  if (installed) {
    m.memory.log.clear();
    m.memory.next = snapshot.index + 1;
  }
  on_disk(m, [=, this, &m] {
    world_.trace("{} {} snapshot {}", m.id, installed ? "installs" : "stores", snapshot.index);
    check_snapshot(m.id, snapshot);
    Member::Files& files = m.files;
    files.snapshot = snapshot;
    if (installed) {
      files.log.clear();
      files.first = snapshot.index + 1;
    }
    for (; files.first + keep <= snapshot.index; ++files.first) {
      world_.must(!files.log.empty(), "{} drops entries that it has not written", m.id);
      files.log.erase(files.log.begin());
    }
    consensus_snapshot_stored(m.memory.raft, request, 1);
    if (auto held = std::exchange(m.memory.held, std::nullopt))
      world_.after(0, [this, &m, held] { receive(m, *held); }, &m);
  });
}

void Quorum::send(Member& from, MemberId to, const consensus_message& head) {
  world_.must(head.trial != 0 || head.term <= from.files.term,
              "{} sends in a term that is not on its disk", from.id);
  if (head.type == CONSENSUS_APPENDED && head.other == 0) {
    world_.must(!receiving_stale_, "{} acknowledges a message of an earlier term", from.id);
    world_.must(head.index < from.memory.next, "{} acknowledges index {}, which it lacks", from.id,
                head.index);
  }
  const auto receiver = std::ranges::find(members_, to, &Member::id);
  if (receiver == members_.end() || receiver->memory.raft == nullptr) return;
  Link& link = from.link_to(*receiver);
  if (link.cut_until > world_.ms() || world_.chance(loss_percent_)) return;
  Message message{from.id, head, copy_entries(head.entries, head.entry_count),
                  Snapshot::from(head.snapshot)};
  check_entries(head.index + 1, message.entries);
  link.busy_until = std::max(link.busy_until, world_.ms() + world_.pick(1, 3));
  if (head.type == CONSENSUS_INSTALL) {
    message.snapshot.index = head.index;
    message.snapshot.term = head.index_term;
    message.snapshot.members_index = head.other;
    check_snapshot(from.id, message.snapshot);
    if (link.installing_until > world_.ms()) return;
    if (!faults_.empty() && world_.chance(20)) link.busy_until += world_.pick(0, 1500);
    link.installing_until = link.busy_until + 2;
    maybe_fault(from);
  }
  world_.after(
      link.busy_until - world_.ms(),
      [this, receiver, message = std::move(message)] { receive(*receiver, message); }, &*receiver);
}

void Quorum::receive(Member& m, const Message& message) {
  static constexpr std::array kNames{"",      "append",  "appended", "vote",
                                     "voted", "install", "take over"};
  consensus_message in = message.head;
  const auto entries = borrow(message.entries);
  in.entries = entries.data();
  in.snapshot = message.snapshot.borrow();
  world_.trace("{} <- {} {}: term {}, index {}/{}, other {}, {} entries{}{}", m.id, message.from,
               kNames.at(static_cast<std::size_t>(in.type)), in.term, in.index, in.index_term,
               in.other, in.entry_count, in.yes != 0 ? ", yes" : "",
               in.trial != 0 ? ", trial" : "");
  receiving_stale_ = in.term < m.status().term;
  const auto result =
      consensus_receive(m.memory.raft, message.from, std::to_string(message.from).c_str(), &in);
  receiving_stale_ = false;
  if (result == CONSENSUS_LATER) m.memory.held = message;
  world_.must(result != CONSENSUS_CONFLICT, "{} contradicts a committed entry", message.from);
  world_.must(result != CONSENSUS_INVALID, "{} sends an invalid message", message.from);
}

void Quorum::arm_timer(Member& m) {
  const auto deadline = [&m] {
    return static_cast<std::int64_t>(consensus_deadline(m.memory.raft));
  };
  const std::int64_t due = std::max(deadline(), world_.ms() + 1);
  if (m.memory.timer_ms != 0 && m.memory.timer_ms <= due) return;
  m.memory.timer_ms = due;
  const auto fire = [&m, due, deadline] {
    if (m.memory.timer_ms != due) return;
    m.memory.timer_ms = 0;
    if (deadline() <= due) consensus_tick(m.memory.raft);
  };
  world_.after(due - world_.ms(), fire, &m);
}

// --- checks

void Quorum::check(Member& m) {
  const consensus_status status = m.status();
  if (status.leads != 0) {
    const auto [leader, is_new] = leaders_.try_emplace(status.term, m.id);
    world_.must(leader->second == m.id, "term {} has two leaders", status.term);
    if (is_new) {
      world_.trace("{} leads in term {}", m.id, status.term);
      world_.count("leader elections");
      maybe_fault(m);
    }
  }
  if (status.applied == m.memory.applied) return;
  world_.trace("{} has applied index {}", m.id, status.applied);
  world_.must(status.applied > m.memory.applied, "{} takes back applied entries", m.id);
  m.memory.applied = status.applied;
  while (committed_.rbegin()->first < status.applied) {
    Snapshot next = committed_.rbegin()->second;
    const Entry& entry = m.memory.log.at(++next.index);
    next.term = entry.term;
    if (entry.type == CONSENSUS_COMMAND) next.state = state_after(next.state, entry.data);
    if (entry.type == CONSENSUS_MEMBERS) {
      next.members = entry.data;
      next.members_index = next.index;
    }
    committed_[next.index] = next;
    world_.count("committed entries");
  }
  const Snapshot& expected = committed_.at(status.applied);
  world_.must(status.members_index >= expected.members_index,
              "{} misses the committed members of index {}", m.id, expected.members_index);
  for (Index at = status.applied + 1; status.changing == 0 && at < m.memory.next; ++at)
    world_.must(!m.memory.log.contains(at) || m.memory.log[at].type != CONSENSUS_MEMBERS,
                "{} takes the members of index {} for committed", m.id, at);
  const auto last = m.memory.log.find(status.applied);
  world_.must(m.memory.state == expected.state &&
                  (last == m.memory.log.end() || last->second.term == expected.term),
              "{} differs at committed index {}", m.id, status.applied);
}

void Quorum::check_entries(Index index, const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    world_.must(entries_.try_emplace({index, entry.term}, entry).first->second == entry,
                "two entries have index {} and term {}", index, entry.term);
    ++index;
  }
}

void Quorum::check_snapshot(MemberId id, const Snapshot& snapshot) {
  const auto require = [&](bool holds, const char* field) {
    world_.must(holds, "snapshot {} of {} has the wrong {}", snapshot.index, id, field);
  };
  require(committed_.contains(snapshot.index), "index");
  const Snapshot& expected = committed_[snapshot.index];
  require(snapshot.term == expected.term, "term");
  require(snapshot.state == expected.state, "state");
  require(snapshot.members_index == expected.members_index, "members");
}

bool Quorum::is_complete() const {
  const Index last = committed_.rbegin()->first;
  return std::ranges::all_of(members_, [&](const Member& m) {
    return m.wanted && m.memory.applied == last && m.files.first + m.files.log.size() > last &&
           m.status().changing == 0 &&
           std::ranges::all_of(members_, [&](const Member& other) { return m.has_voter(other); });
  });
}

// --- the schedule

void Quorum::propose() {
  for (Member& m : members_) {
    if (m.status().leads == 0) continue;
    const std::string command = std::to_string(++commands_);
    Index index = 0;
    (void)consensus_propose(m.memory.raft, command.data(), command.size(), &index);
  }
}

/// One step of Changes::admit() or Changes::remove().
void Quorum::change_members(Member& leader) {
  const Member& m = world_.pick(members_);
  const consensus_member known = leader.find(m);
  const bool has_other_voter = std::ranges::any_of(
      members_, [&](const Member& other) { return &other != &m && leader.has_voter(other); });
  const auto traced = [&](const char* verb, const char* refusal) {
    if (refusal == nullptr) world_.trace("{} {} {}", leader.id, verb, m.id);
  };
  consensus* const raft = leader.memory.raft;
  if (known.id == 0) {
    if (m.wanted) traced("adds", consensus_add(raft, m.id, std::to_string(m.id).c_str()));
  } else if (known.id != m.id || !m.wanted) {
    if (has_other_voter) traced("removes", consensus_remove(raft, known.id));
  } else if (known.role != CONSENSUS_VOTER) {
    traced("promotes", consensus_assign(raft, m.id, CONSENSUS_VOTER));
  }
}

void Quorum::maybe_fault(Member& m) {
  if (world_.chance(25)) world_.after(world_.pick(0, 8), [this, &m] { inject_fault(m); });
}

void Quorum::inject_fault(Member& m) {
  static constexpr std::array kNames{"kills",      "isolations", "cut links", "slow links",
                                     "slow disks", "transfers",  "resizes",   "empty disks"};
  if (faults_.empty()) return;
  const Fault fault = world_.pick(faults_);
  Member& other = world_.pick(members_);
  const std::int64_t for_ms = world_.pick(1, world_.chance(50) ? 200 : 2500);
  const std::int64_t until = world_.ms() + for_ms;
  // A lost disk must leave a majority of every configuration that may still be in use.
  replacing_ = replacing_ && !is_complete();
  if (fault == Fault::kEmptyDisk && (members_.size() < 3 || !is_complete())) return;
  if (fault == Fault::kResize && replacing_) return;
  const char* const name = kNames.at(static_cast<std::size_t>(fault));
  world_.count(name);
  world_.trace("{}: {} (to {}) until {}", name, m.id, other.id, until);
  switch (fault) {
    case Fault::kKill:
      return kill(m, for_ms);
    case Fault::kIsolate:
      for (Member& each : members_)
        m.link_to(each).cut_until = each.link_to(m).cut_until = until;
      return;
    case Fault::kCutLink:
      m.link_to(other).cut_until = until;
      return;
    case Fault::kSlowLink:
      m.link_to(other).busy_until = std::max(m.link_to(other).busy_until, until);
      return;
    case Fault::kSlowDisk:
      m.memory.disk_busy_until = std::max(m.memory.disk_busy_until, until);
      return;
    case Fault::kTransfer:
      if (m.status().leads != 0 && m.status().changing == 0)
        (void)consensus_transfer(m.memory.raft, 0);
      return;
    case Fault::kResize:
      other.wanted = !other.wanted;
      return;
    case Fault::kEmptyDisk:
      kill(m, for_ms);
      m.files = {};
      m.id += kIdsPerDisk;
      replacing_ = true;
  }
}

void Quorum::run_for(std::int64_t ms) {
  for (Member& m : members_)
    world_.after(0, [this, &m] {
      if (m.status().leads != 0) change_members(m);
    });
  world_.run_for(ms, [this] {
    for (Member& m : members_) {
      if (m.memory.raft == nullptr) continue;
      check(m);
      arm_timer(m);
    }
  });
}

void Quorum::run() {
  for (const std::int64_t fault_percent = world_.pick(5, 30); world_.ms() < 15'000;) {
    world_.after(0, [=, this] {
      world_.chance(fault_percent) ? inject_fault(world_.pick(members_)) : propose();
    });
    run_for(world_.pick(0, world_.chance(40) ? 4 : 250));
  }
  world_.trace("the faults end");
  faults_.clear();
  loss_percent_ = 0;
  for (Member& m : members_)
    m.wanted = true;
  for (const Index last = committed_.rbegin()->first;
       committed_.rbegin()->first == last || !is_complete();) {
    world_.must(world_.ms() < kRecoveredByMs, "the quorum does not recover after the last fault");
    world_.after(0, [this] { propose(); });
    run_for(300);
  }
}

}  // namespace

void run_quorum(World& world) {
  Quorum(world).run();
}

}  // namespace spool::sim
