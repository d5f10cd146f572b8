// Seeded simulation of 50 clients of both protocols in one group, with crashes, lost responses,
// failed writes and coordinator failovers. SPOOL_GROUP_SEEDS sets the number of runs.

#include <algorithm>
#include <cstdlib>
#include <random>
#include <vector>

#include <gtest/gtest.h>

#include "broker/group/consumer_group.h"
#include "support/consumer_groups.h"

namespace spool::broker {
namespace {

using kafka::ErrorCode;

class GroupSimulation : public MemoryCoordinator {
 public:
  explicit GroupSimulation(unsigned seed) : random_(seed), clients_(seed % 4 == 1 ? 50 : 5) {
    config.session_timeout = GroupTime(6000);
    create("t1", 7);
    create("t2", static_cast<std::int32_t>(clients_.size()));
  }

  /// Restarts clients under faults, `consumers` percent of them with the consumer protocol, and
  /// then lets the group converge.
  void phase(unsigned consumers) {
    faults_ = true;
    for (int i = 0; i < 150 && !::testing::Test::HasFailure(); ++i) {
      if (chance(static_cast<unsigned>(clients_.size()) + 5)) {
        Client& c = clients_[random_() % clients_.size()];
        stop(c);
        if (chance(80)) start(c, chance(consumers));
      }
      if (chance(1)) ++topics["t1"].partitions;
      if (chance(2)) {
        if (!writes.empty() && chance(50)) log = writes.front().second;
        fail_over();
      }
      tick();
    }
    for (Client& c : clients_) {
      if (consumers == (c.consumer ? 0U : 100U)) stop(c);
      if (!c.alive) start(c, chance(consumers));
    }
    faults_ = false;
    for (int i = 0; i < 1000 && !converged() && !::testing::Test::HasFailure(); ++i)
      tick();
    ASSERT_TRUE(converged());
  }

 private:
  struct Client {
    bool alive = false;
    bool consumer = false;
    bool cooperative = false;
    bool retry = true;  ///< must send a full heartbeat, or rejoin
    bool acknowledge = false;
    std::string id;
    std::optional<std::string> instance;
    std::int32_t epoch = 0;
    GroupToken awaits = 0;
    PartitionsById owned;
    PartitionsById assigned;  ///< `owned` shrinks to this when the revocation completes
  };

  bool chance(unsigned percent) { return random_() % 100 < percent; }
  bool fault(unsigned percent) { return faults_ && chance(percent); }

  void start(Client& c, bool consumer) {
    c.alive = true;
    c.consumer = consumer;
    c.cooperative = chance(50);
    if (consumer) c.id = std::to_string(random_());
    if (const auto index = &c - clients_.data(); index % 3 == 0) c.instance = std::to_string(index);
  }

  void stop(Client& c) {
    groups.forget(c.awaits);
    const bool graceful = c.alive && chance(70);
    if (graceful && c.consumer) {
      auto event = heartbeat_event(c.id, c.instance ? kStaticLeaveEpoch : kLeaveEpoch);
      event.instance_id = c.instance;
      groups.consumer_heartbeat(event, now, out);
    } else if (graceful && !c.instance) {
      (void)groups.leave({"g", {{c.id, std::nullopt}}}, now, out);
    }
    collect();
    c = Client();
  }

  void tick() {
    advance(100);
    while (!writes.empty() && !fault(40)) {
      const bool ok = !fault(5);
      finish_write(ok, ok || chance(50));
    }
    for (Client& c : clients_)
      if (c.alive && chance(60)) step(c);
    groups.check();
  }

  void step(Client& c) {
    if (c.awaits != 0) return receive(c);
    if (c.owned != c.assigned && chance(40)) {
      c.owned = c.assigned;
      (c.consumer ? c.acknowledge : c.retry) = true;
    }
    if (c.consumer) {
      send_heartbeat(c);
    } else if (c.retry && c.owned == c.assigned) {
      if (!c.cooperative) c.owned = c.assigned = {};
      JoinEvent event = join_event(c.id, {"t1", "t2"}, c.owned);
      event.instance_id = c.instance;
      event.takes_member_id = true;
      c.awaits = event.token;
      groups.join(event, now, out);
    } else {
      (void)failed(c, groups.heartbeat({"g", c.id, c.instance, c.epoch}, now));
    }
    collect();
  }

  void send_heartbeat(Client& c) {
    auto event = heartbeat_event(c.id, c.epoch);
    event.instance_id = c.instance;
    if (c.retry) {
      event.rebalance_timeout_ms = 20000;
      event.topics = c.cooperative ? TopicNameSet{"t1", "t2"} : TopicNameSet{"t1"};
      event.regex = c.cooperative ? "" : "t";
    }
    if (c.retry || c.acknowledge) event.owned = c.owned;
    c.retry = c.acknowledge = false;
    c.awaits = event.token;
    groups.consumer_heartbeat(event, now, out);
  }

  static bool failed(Client& c, ErrorCode error) {
    if (error == ErrorCode::kNone) return false;
    c.retry = true;
    const bool unknown =
        error == ErrorCode::kUnknownMemberId || error == ErrorCode::kFencedInstanceId;
    if (unknown || error == ErrorCode::kIllegalGeneration ||
        error == ErrorCode::kFencedMemberEpoch) {
      EXPECT_FALSE(c.consumer) << "a live member was fenced: " << static_cast<int>(error);
      c.owned = c.assigned = {};
      if (unknown) c.id.clear();
    }
    return true;
  }

  void receive(Client& c) {
    const auto node = replies.extract(c.awaits);
    if (node.empty()) return;
    c.awaits = 0;
    const auto* beat = std::get_if<ConsumerHeartbeatReply>(&node.mapped());
    if (fault(5)) {
      // librdkafka goes on with ordinary heartbeats, which are fenced if it has missed an epoch.
      c.retry = beat == nullptr || beat->error != ErrorCode::kNone ||
                beat->member_epoch != c.epoch || chance(20);
    } else if (beat != nullptr) {
      if (failed(c, beat->error)) return;
      EXPECT_GE(beat->member_epoch, c.epoch);
      c.epoch = beat->member_epoch;
      if (beat->assignment) take(c, *beat->assignment);
    } else if (const auto* joined = std::get_if<JoinReply>(&node.mapped())) {
      if (joined->error == ErrorCode::kMemberIdRequired) c.id = joined->member_id;
      if (!failed(c, joined->error)) send_sync(c, *joined);
    } else if (const auto& synced = std::get<SyncReply>(node.mapped()); !failed(c, synced.error)) {
      c.retry = false;
      take(c, unpack(synced.assignment));
    }
  }

  /// The leader assigns round-robin and withholds partitions that another member still owns.
  void send_sync(Client& c, const JoinReply& joined) {
    c.id = joined.member_id;
    c.epoch = joined.generation;
    SyncEvent event = sync_event(joined);
    event.instance_id = c.instance;
    const std::size_t size = joined.members.size();
    std::map<std::pair<Uuid, std::int32_t>, std::set<std::size_t>> owners;
    for (std::size_t i = 0; i < size; ++i) {
      const auto subscription = kafka::read_subscription(as_bytes(joined.members[i].metadata));
      for (const auto& [topic, partitions] : by_id(subscription.value().owned_partitions))
        for (const std::int32_t p : partitions)
          owners[{topic, p}].insert(i);
    }
    std::vector<PartitionsById> shares(size);
    std::size_t next = 0;
    for (const auto& [name, topic] : topics)
      for (std::int32_t p = 0; size > 0 && p < topic.partitions; ++p, next = (next + 1) % size) {
        const auto& claims = owners[{topic.id, p}];
        if (claims.size() == claims.count(next)) shares[next][topic.id].insert(p);
      }
    for (std::size_t i = 0; i < size; ++i)
      event.assignments.push_back({joined.members[i].member_id, pack(shares[i])});
    c.awaits = event.token;
    groups.sync(event, now, out);
    collect();
  }

  void take(Client& c, const PartitionsById& assignment) {
    if (c.assigned != assignment) c.acknowledge = true;
    c.assigned = assignment;
    for (const auto& [topic, partitions] : assignment)
      for (const std::int32_t p : partitions)
        if (c.owned[topic].insert(p).second) expect_sole_owner(c, topic, p);
  }

  void expect_sole_owner(const Client& c, const Uuid& topic, std::int32_t partition) const {
    for (const Client& other : clients_)
      EXPECT_TRUE(&other == &c || !includes_partition(other.owned, topic, partition))
          << c.id << " and " << other.id << " share a partition at " << now.count();
  }

  /// The group has the right type, and the clients own all partitions in equal shares.
  bool converged() {
    const auto listed = groups.list({}, {});
    if (listed.empty() || listed[0].state != GroupState::kStable) return false;
    const bool consumer = listed[0].type == "consumer";
    if (consumer != std::ranges::any_of(clients_, &Client::consumer)) return false;
    std::set<std::size_t> sizes;
    std::size_t total = 0;
    for (const Client& c : clients_) {
      if (c.retry || c.owned != c.assigned) return false;
      sizes.insert(count_partitions(c.owned));
      total += count_partitions(c.owned);
    }
    const bool complete = std::cmp_equal(total, topics["t1"].partitions + topics["t2"].partitions);
    // In a classic group it is up to the clients to notice unassigned partitions.
    for (Client& c : clients_)
      c.retry = !complete && !consumer;
    return complete && *sizes.rbegin() - *sizes.begin() <= 1;
  }

  std::mt19937 random_;
  std::vector<Client> clients_;  ///< small groups change their type more often
  bool faults_ = false;
};

TEST(ConsumerGroupSimulation, NeverHasTwoOwnersAndConverges) {
  const char* seeds = std::getenv("SPOOL_GROUP_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  const auto last = seeds != nullptr ? std::stoul(seeds) : 4;
  for (unsigned seed = 1; seed <= last && !HasFailure(); ++seed) {
    GroupSimulation simulation(seed);
    for (const unsigned consumers : {0U, 50U, 100U, 0U, 15U}) {
      SCOPED_TRACE(::testing::Message() << "seed " << seed << ", " << consumers << "% consumers");
      if (!HasFailure()) simulation.phase(consumers);
    }
  }
}

}  // namespace
}  // namespace spool::broker
