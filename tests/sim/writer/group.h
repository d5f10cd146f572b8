#pragma once
/// The consumer group of a stage, as Kafka's coordinator keeps it under the classic protocol. Its
/// members are the command and, at times, a rival: a scripted stage that makes no mistake.

#include "cluster_topic.h"
#include "protocol/errors.h"

namespace spool::sim {

class Group {
 public:
  struct Commit {
    Offset offset;
    std::string metadata;
    std::int64_t position = 0;  ///< in the offsets topic
  };
  using Commits = std::map<int, Commit>;  ///< by partition of the source
  struct Identity {
    std::int32_t generation = -1;
    std::string member_id;
  };
  /// What the command's client knows, which may lag behind the coordinator.
  struct View {
    enum class State : std::uint8_t { kAbsent, kJoining, kAssigned, kRevoked, kLost };
    State state = State::kAbsent;
    Identity identity;
    std::set<int> partitions;
  };

  Group(World& world, ClusterTopic& source, int brokers)
      : log(world, kGroupLogTopic, 1, brokers), world_(world), source_(source) {}

  /// The coordinator, or -1.
  [[nodiscard]] int node() { return log.at(0).leader; }
  /// With a producer id, the offsets are pending until that producer's next marker.
  [[nodiscard]] kafka::ErrorCode commit(const Identity& sender, const Commits& offsets,
                                        std::optional<std::int64_t> producer_id);
  void write_marker(std::int64_t producer_id, bool commit);
  [[nodiscard]] const Commits& committed() const { return committed_; }
  /// By producer id.
  [[nodiscard]] const std::map<std::int64_t, Commits>& pending() const { return pending_; }
  [[nodiscard]] bool is_stable(int partition) const;

  /// The command joins, or rejoins after it has released its partitions.
  void join();
  /// The command has ended. The coordinator knows its member until the next generation.
  void disconnect();
  [[nodiscard]] const View& view() const { return view_; }

  /// The rival joins for a while, and the group waits for the command to rejoin.
  void rebalance();
  /// The command's session expires, and the rival has all partitions before the command knows.
  void evict();

  ClusterTopic log;  ///< only its leader matters
  std::function<void(const Record&)> on_rival_commit;

 private:
  /// Unless the command's membership changes first.
  void after_heartbeat(std::function<void()> event);
  void request_rejoin();
  void complete_join();
  void add_rival();
  void run_rival(int rounds);
  void process_as_rival();

  World& world_;
  ClusterTopic& source_;
  Commits committed_;
  std::map<std::int64_t, Commits> pending_;
  std::int64_t positions_ = 0;
  Identity member_{0, ""};  ///< the one whose commits are accepted
  View view_;
  int changes_ = 0;  ///< of the command's membership
  bool has_rival_ = false;
  std::set<int> rival_partitions_;
};

}  // namespace spool::sim
