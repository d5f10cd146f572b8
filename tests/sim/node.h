#pragma once
/// A broker process with the real Partition and log on a MemDisk. It stands in for the classes that
/// have threads (ClusterNode, ReplicaFetcher, ReplicaServer, Scrubber and Upkeep), and must call
/// the partition as they do. It holds no lease, so a replaced leader goes on until it is told.

#include <memory>
#include <set>

#include "broker/partition/partition.h"
#include "fault/mem_disk.h"
#include "store/store.h"
#include "world.h"

namespace spool::sim {

using cluster::NodeId;
class Cluster;
struct Machine;

inline constexpr const char* kLogDir = "/log";
inline constexpr const char* kPartitionDir = "/log/t-0";

struct Process {
  NodeId id = 0;
  std::uint64_t start = 0;
};

class Node final : public net::Executor {
 public:
  Node(Cluster& cluster, Machine& machine);
  ~Node() override { world_.cancel(this); }

  void run(std::function<void()> job) override;
  /// Delays the jobs, and so the syncs, that start in that time.
  void stall(std::int64_t ms) { stalled_until_ms_ = world_.ms() + ms; }
  /// The call is dropped if the process ends first.
  void after(std::int64_t ms, std::function<void()> call) {
    world_.after(ms, std::move(call), this);
  }

  [[nodiscard]] NodeId id() const { return id_; }
  [[nodiscard]] broker::Partition& replica() { return *replica_; }
  [[nodiscard]] bool leads() const {
    return replica_->standing() != broker::Partition::Standing::kElsewhere;
  }
  [[nodiscard]] bool in_sync() const;
  [[nodiscard]] std::int64_t metadata_version() const { return image_.version(); }
  void learn(const cluster::Image& image);

  // node_upkeep.cc
  /// Verifies the log, and returns whether it is intact. Damage is repaired later.
  bool scrub();
  void compact();
  void delete_records(Offset start);

 private:
  struct Fetch {
    Process follower;
    std::int64_t broker_epoch = -1;
    std::uint64_t turn = 0;
    broker::ReplicaAsk ask;
    bool answered = false;
    std::shared_ptr<std::function<void()>> wake = {};
  };
  /// nullptr until the metadata has this broker epoch and the topic.
  [[nodiscard]] const cluster::PartitionState* current_state() const;
  [[nodiscard]] bool is_replica() const;
  [[nodiscard]] PartitionPlace place() const;
  bool succeeded(const auto& result) {
    if (!result) world_.trace("node {} fails: {}", id_, result.error().message());
    return result.has_value();
  }

  void tick();
  void heartbeat();
  void set_broker_epoch(std::int64_t epoch);
  void apply_metadata();
  [[nodiscard]] Result<void> lead(const cluster::PartitionState& state);
  [[nodiscard]] Result<void> follow(cluster::PartitionState state);
  void tell_log();
  void propose_isr();

  void fetch();
  void fetch_after(std::int64_t ms, std::uint64_t turn);
  void serve(const std::shared_ptr<Fetch>& request, bool expired);
  void take(const broker::ReplicaAsk& ask, const broker::ReplicaNews& news);

  [[nodiscard]] Result<void> run_cleaner();
  void repair();
  [[nodiscard]] bool is_readable(Offset offset);
  [[nodiscard]] Result<std::string> ask_replicas(Offset offset);
  /// Errc::kCorrupt if this replica lacks the records for good.
  [[nodiscard]] Result<std::string> read_for_repair(Offset offset);

  Cluster& cluster_;
  World& world_;
  Machine& machine_;
  const NodeId id_;
  const cluster::PartitionKey key_;
  const bool restored_;
  std::unique_ptr<Store> store_;
  TopicInfo topic_;
  broker::Descriptors descriptors_{[](bool) {}};
  std::shared_ptr<broker::Partition> replica_;

  cluster::Image image_;
  std::int64_t broker_epoch_ = -1;
  bool registered_ = false;
  std::int64_t role_broker_epoch_ = -1;  ///< in which the role was taken
  std::int32_t role_partition_epoch_ = -1;
  NodeId followed_ = cluster::kNobody;
  std::int32_t followed_epoch_ = -1;
  std::uint64_t turn_ = 0;  ///< raising it drops the fetch in progress
  std::int64_t stalled_until_ms_ = 0;
  std::set<Offset> damage_;
};

/// What outlives a node's process.
struct Machine {
  NodeId id = 0;
  test::MemDisk disk;
  Uuid directory = Uuid::random();
  broker::Watermark watermark;  ///< spool.watermarks
  bool is_copy = false;         ///< as spool.stamp tells
  std::uint64_t starts = 0;
  std::unique_ptr<Node> node;

  /// A process that dies within a step finishes it, but nothing that it does has an effect.
  [[nodiscard]] bool running() const { return node && !disk.dead(); }
  [[nodiscard]] Process process() const { return {id, starts}; }
};

}  // namespace spool::sim
