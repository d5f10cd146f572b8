#include "schedule.h"

#include <cerrno>

#include "bad_disk.h"
#include "producer.h"

namespace spool::sim {

namespace {

using cluster::Controller;

constexpr std::int64_t kFaultsMs = 12'000;
constexpr std::int64_t kRecoveryMsMax = 40'000;

TopicPlan plan_topic(World& world) {
  return {.min_isr = world.chance(80) ? 2 : 1,
          .compacted = world.chance(50),
          .segment_bytes = world.pick(500, 2000),
          .delete_retention_ms = world.pick(0, 500)};
}

class Schedule {
 public:
  explicit Schedule(World& world);
  void run();

 private:
  using Action = void (Schedule::*)();
  /// Until the faults end, with pauses of up to `pause_ms`.
  void repeat(std::int64_t pause_ms, Action action);
  void check_step();
  /// Empty once the cluster has recovered.
  [[nodiscard]] std::string unrecovered();
  Machine& any_machine() { return world_.pick(cluster_.machines()); }
  void stop(Machine& machine, bool power_cut);

  void produce() { world_.pick(producers_).send(); }
  void consume();
  void maintain();
  void inject_fault();

  void crash() { stop(any_machine(), world_.chance(50)); }
  void crash_leader();
  void crash_within_a_call() { plan_crash(any_machine()); }
  void plan_crash(Machine& machine);
  void cut_all_power();
  void stall_disk();
  void fail_a_call();
  void cut_link();
  void lose_controller() { cluster_.lose_controller(); }
  void reorder_replicas();
  void move_replicas();
  void reassign(const std::vector<NodeId>& replicas);
  void trim();
  void damage();
  void restore();
  void replace_disk();

  World& world_;
  Cluster cluster_;
  BadDisk bad_disk_;
  std::deque<Producer> producers_;
  std::vector<Action> faults_;
};

Schedule::Schedule(World& world)
    : world_(world), cluster_(world, plan_topic(world)), bad_disk_(world, any_machine()) {
  world_.trace("min.insync.replicas {}, compacted {}", cluster_.topic().min_isr,
               cluster_.topic().compacted);
  producers_.emplace_back(cluster_, Producer::Kind::kPlain, 1);
  if (world_.chance(70)) producers_.emplace_back(cluster_, Producer::Kind::kIdempotent, 2);
  for (const std::int64_t id : {3, 4})
    if (world_.chance(50)) producers_.emplace_back(cluster_, Producer::Kind::kTransactional, id);

  const auto allow = [this](int percent, Action fault) {
    if (world_.chance(percent)) faults_.push_back(fault);
  };
  allow(100, &Schedule::crash);
  allow(50, &Schedule::crash_leader);
  allow(50, &Schedule::crash_within_a_call);
  allow(30, &Schedule::cut_all_power);
  allow(40, &Schedule::stall_disk);
  allow(30, &Schedule::fail_a_call);
  allow(50, &Schedule::cut_link);
  allow(30, &Schedule::lose_controller);
  allow(50, &Schedule::reorder_replicas);
  allow(30, &Schedule::trim);
  // A move can leave a single copy, as min.insync.replicas=1 can.
  if (cluster_.topic().min_isr == 1 || world_.chance(20)) {
    allow(70, &Schedule::move_replicas);
  } else {
    allow(60, &Schedule::damage);
    allow(50, &Schedule::restore);
    allow(20, &Schedule::replace_disk);
  }
}

void Schedule::repeat(std::int64_t pause_ms, Action action) {
  const auto again = [=, this] {
    (this->*action)();
    repeat(pause_ms, action);
  };
  world_.after(world_.pick(1, pause_ms), again, this);
}

void Schedule::consume() {
  // Any replica in the ISR may be the next leader.
  Machine& m = any_machine();
  if (m.node && m.node->in_sync())
    (void)cluster_.history().verify(m.id, m.node->replica(), world_.chance(70));
}

void Schedule::maintain() {
  Node* const node = any_machine().node.get();
  if (node == nullptr) return;
  if (world_.chance(5)) {
    node->scrub();
  } else if (world_.chance(10)) {
    world_.trace("node {} closes its files", node->id());
    node->replica().park(0);
  } else if (cluster_.topic().compacted) {
    node->compact();
  }
}

// --- faults

/// While some records are on their way.
void Schedule::inject_fault() {
  for (std::int64_t left = world_.pick(0, 3); left > 0; --left)
    world_.after(world_.pick(0, 12), [this] { produce(); }, this);
  world_.after(12, [this] { (this->*world_.pick(faults_))(); }, this);
}

void Schedule::stop(Machine& machine, bool power_cut) {
  // By the clock, since a random draw would change the schedules of the seeds that are kept as
  // tests.
  if (!power_cut && machine.running() && world_.ms() % 2 == 0) {
    world_.trace("node {} closes its log", machine.id);
    if (machine.node->replica().shut_down()) world_.count("clean stops");
  }
  cluster_.stop(machine, power_cut);
  const auto restart = [this, &machine] {
    cluster_.start(machine);
    if (world_.chance(15)) plan_crash(machine);  // while it recovers or catches up
  };
  world_.after(world_.pick(20, world_.chance(70) ? 300 : 6000), restart, this);
}

void Schedule::crash_leader() {
  if (const Node* const leader = cluster_.any_leader())
    stop(cluster_.machine(leader->id()), world_.chance(50));
}

/// Never together with a failed sync, of which a crash can remove every trace.
void Schedule::plan_crash(Machine& machine) {
  if (!machine.node) return;
  machine.disk.heal();
  machine.disk.die_at(world_.pick(1, 80));
}

void Schedule::cut_all_power() {
  for (Machine& m : cluster_.machines())
    stop(m, true);
}

void Schedule::stall_disk() {
  Machine& m = any_machine();
  if (!m.node) return;
  const std::int64_t ms = world_.pick(200, 1000);
  world_.trace("node {} cannot sync for {} ms", m.id, ms);
  m.node->stall(ms);
  if (world_.chance(50)) world_.after(ms - 1, [this] { cut_all_power(); }, this);
}

void Schedule::fail_a_call() {
  using test::Call;
  static constexpr std::array kCalls{Call::kSync, Call::kWrite, Call::kShortWrite, Call::kCreate};
  Machine& m = any_machine();
  if (!m.node) return;
  const Call call = world_.pick(kCalls);
  world_.trace("node {} will fail to {}", m.id, test::call_name(call));
  m.disk.die_at(0);
  m.disk.plan({call, world_.pick(1, 10), call == Call::kSync ? EIO : ENOSPC});
}

void Schedule::cut_link() {
  const NodeId from = any_machine().id;
  const NodeId to = any_machine().id;
  world_.trace("the link from node {} to {} {}", from, to,
               from == to ? "and all others work" : "fails");
  if (from == to) return cluster_.mend_links();
  cluster_.cut_link(from, to);
  if (world_.chance(60)) cluster_.cut_link(to, from);
}

void Schedule::reassign(const std::vector<NodeId>& replicas) {
  cluster_.administer(
      [&](Controller& c) { return c.reassign(cluster_.topic().key.topic, 0, replicas); });
}

void Schedule::reorder_replicas() {
  const NodeId first = any_machine().id;
  reassign({first, first % 3 + 1, (first + 1) % 3 + 1});
  cluster_.administer([&](Controller& c) { return c.elect(cluster_.topic().key.topic, 0, false); });
}

/// To any nodes, or back.
void Schedule::move_replicas() {
  std::vector<NodeId> to;
  for (NodeId id = 1; id <= 3; ++id)
    if (world_.chance(50)) to.insert(world_.chance(50) ? to.begin() : to.end(), id);
  reassign(to);
}

void Schedule::trim() {
  Node* const leader = cluster_.any_leader();
  if (leader == nullptr) return;
  world_.count("trims");
  const Offset high = leader->replica().agreed();
  leader->delete_records(world_.chance(20) ? high : Offset(world_.pick(0, high.value())));
}

/// Only spool.segments tells a lost segment from compaction, so the two are never lost together.
/// A failed write removes that file, and a crash may leave a segment unlisted until the next start.
void Schedule::damage() {
  Machine& m = bad_disk_.machine();
  const bool listed =
      m.node && m.node->in_sync() && std::ranges::count(faults_, &Schedule::fail_a_call) == 0;
  if (world_.chance(50)) stop(m, world_.chance(50));
  bad_disk_.damage(!m.node && (listed || !cluster_.topic().compacted));
}

void Schedule::restore() {
  if (!bad_disk_.has_backup()) return bad_disk_.back_up();
  stop(bad_disk_.machine(), false);
  bad_disk_.restore();
}

void Schedule::replace_disk() {
  stop(bad_disk_.machine(), false);
  bad_disk_.replace();
}

// --- checks

void Schedule::check_step() {
  for (Machine& m : cluster_.machines()) {
    if (m.disk.dead()) {
      world_.count("crashes within a call");
      stop(m, world_.chance(50));
    }
    if (m.node) cluster_.history().observe(m.id, m.node->replica());
  }
  if (cluster_.history().committed_end() <= cluster_.history().trimmed()) return;
  for (Machine& m : cluster_.machines())
    if (m.node && &m != &bad_disk_.machine() &&
        m.node->replica().log_end() < cluster_.history().committed_end())
      world_.must(m.node->metadata_version() < cluster_.metadata_version() || !m.node->in_sync(),
                  "node {} is in the ISR without all committed records", m.id);
}

std::string Schedule::unrecovered() {
  std::string problem;
  for (Machine& m : cluster_.machines())
    if (!m.node->in_sync()) problem = fmt::format("node {} is not in sync", m.id);
  for (Producer& producer : producers_)
    if (!producer.finish()) problem = "a producer gets no acknowledgement";
  Node* const leader = cluster_.any_leader();
  if (leader == nullptr) return "there is no leader";
  if (!problem.empty()) return problem;
  const Offset end = leader->replica().log_end();
  for (Machine& m : cluster_.machines()) {
    const Offset stable = m.node->replica().bounds().stable;
    if (stable != end || m.node->replica().log_end() != end)
      return fmt::format("node {} is stable up to offset {} of {}", m.id, stable.value(),
                         end.value());
  }
  for (Machine& m : cluster_.machines())
    if (!m.node->scrub() || !cluster_.history().verify(m.id, m.node->replica(), true))
      return fmt::format("node {} is damaged", m.id);
  return {};
}

void Schedule::run() {
  const auto check = [this] { check_step(); };
  world_.run_for(700, check);
  cluster_.set_slow_percent(world_.pick(0, 3));
  repeat(300, &Schedule::produce);
  repeat(1000, &Schedule::consume);
  repeat(600, &Schedule::maintain);
  if (cluster_.topic().compacted && world_.chance(30)) {
    // Tombstones are purged only after several undisturbed compactions, which one node misses.
    world_.after(world_.pick(1000, 4000), [this] { cluster_.stop(any_machine(), false); });
    world_.after(kFaultsMs * 3 / 4, [this] {
      for (Machine& m : cluster_.machines())
        cluster_.start(m);
      repeat(700, &Schedule::inject_fault);
    });
  } else {
    repeat(world_.pick(1000, 4000), &Schedule::inject_fault);
  }
  world_.after(world_.pick(0, kFaultsMs / 2), [this] { bad_disk_.back_up(); });
  world_.run_for(kFaultsMs, check);

  world_.trace("the faults end");
  world_.cancel(this);
  cluster_.set_slow_percent(0);
  cluster_.mend_links();
  for (Machine& m : cluster_.machines()) {
    m.disk.heal();
    m.disk.die_at(0);
    cluster_.start(m);
  }
  for (const std::int64_t began = world_.ms();;) {
    reassign({1, 2, 3});
    world_.run_for(1100, check);
    const std::string problem = unrecovered();
    if (problem.empty()) return;
    world_.must(world_.ms() - began < kRecoveryMsMax, "long after the last fault, {}", problem);
    if (world_.ms() - began < 4000) continue;
    // A repair may wait for a scrub, or for the compaction of another replica.
    for (Machine& m : cluster_.machines())
      if (m.node->scrub() && cluster_.topic().compacted) m.node->compact();
  }
}

}  // namespace

void run_replicas(World& world) {
  Schedule(world).run();
}

}  // namespace spool::sim
