#pragma once
/// One reassignment from plan to completion, for `topics reassign` and `topics alter -r`.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/reassign/replica_admin.h"
#include "topics/topics_actions.h"

namespace spool::reassign {

/// All state is in the cluster: a plan starts from the targets of the reassignments in progress,
/// so repeating an interrupted command resumes it.
class Reassignment {
 public:
  explicit Reassignment(TopicsCall& call) : call_(call) {}

  /// Reads -r, --drain and --throttle.
  [[nodiscard]] Result<void> read_options();
  /// Call after TopicsCall::open(). False for a directory that belongs to no cluster.
  [[nodiscard]] Result<bool> connect();
  [[nodiscard]] Error needs_cluster() const;
  [[nodiscard]] Goal& goal() { return goal_; }

  /// Waits until the cluster's metadata has all partitions of `topics`.
  [[nodiscard]] Result<void> select(const std::vector<TopicInfo>& topics);
  void select_all();

  // Each replaces the plan.
  [[nodiscard]] Result<void> plan_goal();
  [[nodiscard]] Result<void> plan_given(const Assignment& wanted);
  void plan_in_progress(bool cancel);
  void plan_current();

  /// Refuses to go below a topic's min.insync.replicas, as it will be after `change`.
  [[nodiscard]] Result<void> check_min_isr(const TopicChange& change = {});

  [[nodiscard]] const Assignment& targets() const { return targets_; }
  [[nodiscard]] Table table() const;
  /// The table as text; nothing for an empty plan.
  [[nodiscard]] std::string text() const;
  /// Applies the plan and waits for it. Partitions that fail are reported to the call.
  [[nodiscard]] Result<void> execute();

 private:
  [[nodiscard]] Result<void> check_node(Node node) const;
  void include(const TopicPartition& at, const Replicas& target, bool elect);
  [[nodiscard]] Result<void> submit();
  [[nodiscard]] Result<void> wait();
  [[nodiscard]] bool finished(const TopicPartition& at, const Replicas& target,
                              Assignment& elections);

  TopicsCall& call_;
  Goal goal_;
  std::optional<std::int64_t> throttle_;
  std::unique_ptr<ReplicaAdmin> admin_;
  ClusterState cluster_;
  ReplicaAdmin::Topics topics_;
  Assignment targets_;
  bool cancel_ = false;
  std::map<TopicPartition, int> stale_polls_;
};

}  // namespace spool::reassign
