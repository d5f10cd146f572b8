#pragma once
/// What the commands of `consume --exec` print (exec_output.h), as records of a topic of a cluster:
/// in one transaction with how far the group has read.

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cli/cluster.h"
#include "consume/consume_options.h"
#include "format/framing.h"
#include "produce/cluster_topic.h"
#include "produce/cluster_transaction.h"
#include "remote/group_reader.h"
#include "store/partitioner.h"

namespace spool {

/// Not thread-safe.
class ClusterExecTopic {
 public:
  /// Makes the topic where it is missing.
  [[nodiscard]] static Result<std::unique_ptr<ClusterExecTopic>> open(
      const ClusterCommon& cluster, const ConsumeOptions& options);

  /// Adds what a command has printed, the whole file `output`, to what the transaction holds.
  /// Errc::kInvalid, Errc::kTooLarge name the record that does not fit.
  [[nodiscard]] Result<void> hold(int output);
  /// Lets go of what is held, to hold something else.
  void drop() { transaction_.drop(); }
  /// Before the command ends: the next one is to find what was stored.
  void wait_until_shown(const ClusterCommon& cluster) const {
    transaction_.wait_until_shown(cluster.client());
  }
  /// Stores all that is held, and the offsets. After an error nothing of both can be seen.
  /// Errc::kConflict when the partitions are somebody else's by now.
  [[nodiscard]] Result<void> commit(remote::GroupReader& reader,
                                    const std::map<TopicPartition, Offset>& offsets);

 private:
  ClusterExecTopic(std::string name, const TopicLimits& limits, FramingOptions framing)
      : name_(std::move(name)), limits_(limits), framing_(std::move(framing)) {}
  [[nodiscard]] Result<void> add(const ParsedRecord& record, Framer& framer);

  const std::string name_;
  const TopicLimits limits_;
  const FramingOptions framing_;
  std::unique_ptr<remote::Producer> producer_;
  remote::Producer::Topic* topic_ = nullptr;
  std::optional<Partitioner> partitioner_;
  ClusterTransaction transaction_;
};

}  // namespace spool
