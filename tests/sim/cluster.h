#pragma once
/// Several nodes with one replicated partition, their disks, the quorum and clients, over the very
/// code that decides in a server: controller, leader and follower state, lineage.
///
/// The quorum is taken as what it promises: one log of changes, in which a leader that is lost
/// leaves behind any part of what it had proposed. Disks lose what was not synced when the power
/// goes, and nothing when a process dies; one of them also loses what was on it.
///
/// What must hold at any time:
///  - what one node shows below its high watermark, every node shows, for ever;
///  - an epoch has one leader;
///  - the newest leader, once settled, shows all that was ever shown;
///  - nobody cuts his log below his high watermark;
/// and when all is well again: all replicas get in sync, with the same log, and what was
/// acknowledged is in it.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "replication/controller/controller.h"
#include "replication/controller/leader_state.h"
#include "replication/controller/lineage.h"
#include "world.h"

namespace spool::sim {

struct Record {
  Epoch epoch;
  std::int64_t value = 0;
  bool operator==(const Record&) const = default;
};

/// What survives the death of a node's process.
struct Disk {
  Uuid directory = Uuid::random();
  std::vector<Record> log;
  std::size_t synced = 0;
  Offset high{0};       ///< the high watermark, as it was written down last
  bool unsure = false;  ///< the log was cut, as by a power cut

  [[nodiscard]] Offset end() const { return Offset(static_cast<std::int64_t>(log.size())); }
  [[nodiscard]] std::vector<EpochStart> epochs() const {
    std::vector<EpochStart> out;
    for (std::size_t i = 0; i < log.size(); ++i)
      if (out.empty() || out.back().epoch != log[i].epoch)
        out.push_back({log[i].epoch, Offset(static_cast<std::int64_t>(i))});
    return out;
  }
};

struct Fetch {
  NodeId from = 0;
  std::int64_t life = -1;
  std::int32_t leader_epoch = 0;
  Offset offset;
  Epoch last;
};
struct Fetched {
  bool refused = false;
  std::optional<cluster::EpochEnd> diverging;
  std::vector<Record> records;
  Offset high;
};

struct Options {
  std::uint64_t seed = 1;
  bool trace = false;
};

class Cluster {
 public:
  explicit Cluster(const Options& options);
  /// Throws Broken.
  void run();
  [[nodiscard]] std::uint64_t events() const { return world_.ran(); }
  [[nodiscard]] std::size_t acknowledged() const { return acked_.size(); }

 private:
  struct Waiting {
    Fetch fetch;
    std::function<void(Fetched)> reply;
    std::uint64_t number = 0;
  };
  struct Node {
    NodeId id = 0;
    Disk disk;
    bool up = false;
    std::uint64_t start = 0;  ///< counts its processes
    // Of the process:
    cluster::Image image;
    std::size_t applied = 0;  ///< of the quorum's log
    std::int64_t life = -1;
    Offset high;
    Offset told_high;         ///< that of its leaders, also behind its log
    std::size_t checked = 0;  ///< records below the high watermark that were compared
    cluster::PartitionState state;
    std::optional<cluster::LeaderState> leader;
    std::uint64_t fetches = 0;
    std::vector<Waiting> waiting;
    std::map<std::int64_t, std::int64_t> unacked;  ///< offset -> value
  };
  struct Proposal {
    std::string change;
    std::function<void(bool)> done;
  };

  // The network.
  [[nodiscard]] bool connected(NodeId from, NodeId to) const;
  /// Runs `call` at `to`, if it gets there and nobody there died meanwhile.
  void send(NodeId from, NodeId to, std::function<void()> call);
  Node& node(NodeId id) { return nodes_[static_cast<std::size_t>(id - 1)]; }

  // The quorum.
  void elect_boss();
  void lose_boss();
  void decide(const cluster::Decision& decision, std::function<void(bool)> done);
  void commit_next();
  void learn(Node& n);
  /// Runs `ask` at the controller; `reply` hears of it at `from`, perhaps.
  void ask_boss(NodeId from, std::function<cluster::Decision(cluster::Controller&)> ask,
                std::function<void(const cluster::Decision&)> reply);
  void look();

  // A node.
  void start(Node& n);
  void stop(Node& n, bool power);
  void register_node(Node& n);
  void beat(Node& n);
  void take_role(Node& n);
  void tell_log(Node& n);
  void note_high(Node& n);
  void fetch(Node& n);
  void take(Node& n, const Fetch& asked, const Fetched& got);
  void serve(Node& n, Waiting waiting);
  void answer_waiting(Node& n);
  /// How long a sync takes.
  [[nodiscard]] std::int64_t disk_ms();
  void sync(Node& n);
  void propose(Node& n);
  void moved(Node& n);
  void show(Node& n);

  void move();
  void create();
  void write();
  void harm();
  void heal();
  void check_end();

  World world_;
  std::int32_t min_isr_ = 2;
  std::vector<Node> nodes_;
  std::set<std::pair<NodeId, NodeId>> cuts_;
  std::vector<std::string> log_;  ///< of the quorum
  std::optional<cluster::Controller> controller_;
  NodeId boss_ = 0;
  std::uint64_t term_ = 0;
  std::vector<Proposal> proposals_;
  bool committing_ = false;
  Uuid topic_ = Uuid::random();
  std::uint64_t waits_ = 0;

  std::vector<Record> shown_;  ///< all that was below a high watermark
  std::map<std::int32_t, NodeId> leaders_;
  std::map<std::int64_t, std::int64_t> acked_;  ///< value -> offset
  std::int64_t last_value_ = 0;
  bool harming_ = true;
  bool emptied_ = false;  ///< or damaged: one disk in a run
  bool moves_ = false;    ///< the partition, now and then
};

}  // namespace spool::sim
