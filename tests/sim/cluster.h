#pragma once
/// Three machines with one replicated partition, their network, and the real controller.
///
/// The quorum is taken as what it promises, which quorum.h tests: one log of changes, in which a
/// leader that is lost leaves behind any prefix of what it had proposed.

#include <array>
#include <optional>
#include <set>

#include "history.h"
#include "node.h"

namespace spool::sim {

struct TopicPlan {
  std::int32_t min_isr = 2;
  bool compacted = false;
  std::int64_t segment_bytes = 0;
  std::int64_t delete_retention_ms = 0;
  cluster::PartitionKey key{Uuid::random(), 0};
};

class Cluster {
 public:
  using Request = std::function<cluster::Decision(cluster::Controller&)>;
  /// `version` is that of the metadata after the decision.
  using Reply = std::function<void(bool accepted, std::int64_t version)>;

  Cluster(World& world, const TopicPlan& topic);

  [[nodiscard]] World& world() { return world_; }
  [[nodiscard]] History& history() { return history_; }
  [[nodiscard]] const TopicPlan& topic() const { return topic_; }
  [[nodiscard]] std::array<Machine, 3>& machines() { return machines_; }
  [[nodiscard]] Machine& machine(NodeId id) { return machines_[static_cast<std::size_t>(id - 1)]; }
  [[nodiscard]] std::int64_t metadata_version() const { return committed_.version(); }
  /// Any node that takes itself for the leader, or nullptr.
  [[nodiscard]] Node* any_leader();

  void start(Machine& machine);
  void stop(Machine& machine, bool power_cut);

  [[nodiscard]] bool connected(NodeId from, NodeId to);
  /// Runs `call` in that process, if the message arrives while it lives.
  void send(NodeId from, Process to, std::function<void()> call);
  void cut_link(NodeId from, NodeId to) { cuts_.insert({from, to}); }
  void mend_links() { cuts_.clear(); }
  /// Of a message or a job: a few milliseconds, but up to `slow_ms` for a share of them.
  [[nodiscard]] std::int64_t delay_ms(std::int64_t slow_ms);
  void set_slow_percent(std::int64_t percent) { slow_percent_ = percent; }

  /// The request or the reply may be lost.
  void ask_controller(NodeId from, Request request, Reply reply = {});
  /// As an operator. Does nothing while there is no controller.
  void administer(const Request& request);
  void lose_controller();

 private:
  struct Proposal {
    cluster::Change change;
    std::function<void()> done;
  };
  [[nodiscard]] bool has_majority(NodeId id);
  void elect_controller();
  void propose(const cluster::Decision& decision, std::function<void()> done = {});
  void publish();
  void tick();

  World& world_;
  const TopicPlan topic_;
  History history_;
  std::array<Machine, 3> machines_;
  std::set<std::pair<NodeId, NodeId>> cuts_;
  std::int64_t slow_percent_ = 0;
  cluster::Image committed_;
  std::optional<cluster::Controller> controller_;
  NodeId controller_id_ = 0;
  std::vector<Proposal> proposals_;
};

}  // namespace spool::sim
