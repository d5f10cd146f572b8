#pragma once
/// The ends of `spool replay` that are clusters.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/cluster.h"
#include "consume/cluster_lanes.h"
#include "replay/replay_input.h"

namespace spool {

/// Partitions of a cluster.
class ClusterInput final : public ReplayInput {
 public:
  /// Borrows both. Nothing is connected yet.
  [[nodiscard]] static Result<std::unique_ptr<ClusterInput>> open(const ClusterCommon& cluster,
                                                                  const ConsumeOptions& options);

  [[nodiscard]] Result<TopicInfo> find_topic(const std::string& name) override;
  [[nodiscard]] Result<void> add(ReplaySource& source, bool resumed) override;
  [[nodiscard]] Result<Next> next() override;
  [[nodiscard]] bool print(std::int64_t number, const Printer& printer, Output& output) override;
  [[nodiscard]] int status(const Common& common, bool timed_out, std::int64_t records) override;

  [[nodiscard]] remote::Client& client() { return *asking_; }

 private:
  struct SourceLane : ClusterLane {
    ReplaySource* source = nullptr;
  };
  ClusterInput(const ClusterCommon& cluster, const ConsumeOptions& options)
      : cluster_(cluster), options_(options) {}
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] bool gives_up();

  const ClusterCommon& cluster_;
  const ConsumeOptions& options_;
  std::unique_ptr<remote::Client> asking_;
  std::optional<remote::OffsetFinder> finder_;
  std::optional<remote::TopicWatch> watch_;
  std::map<std::string, TopicInfo> topics_;  ///< that were asked for
  std::deque<SourceLane> lanes_;
  std::unique_ptr<remote::Reader> reader_;
  std::optional<remote::MessageView> view_;
  std::optional<ClusterMerge> merge_;
  ClusterMerge::Next current_;
  std::int64_t waits_since_ms_ = 0;  ///< for a record; 0: it does not
  bool timed_out_ = false;
};

}  // namespace spool
