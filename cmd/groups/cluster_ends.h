#pragma once
/// Where the partitions of a cluster begin and end, for who lists topics and groups.

#include <map>
#include <optional>
#include <string>

#include "backend/kafka/kafka_backend.h"
#include "cli/cluster.h"
#include "groups/group_view.h"
#include "remote/offset_finder.h"

namespace spool {

/// All servers that have the partition are away.
[[nodiscard]] Error without_leader(const TopicPartition& at);

/// A client for questions. Its ends are those of the logs, whatever transactions are open.
[[nodiscard]] Result<std::unique_ptr<remote::Client>> open_asking_client(
    const ClusterCommon& cluster);

class ClusterEnds final : public LogEnds {
 public:
  explicit ClusterEnds(remote::Client& client) : client_(client), finder_(client) {}
  [[nodiscard]] Result<std::optional<Ends>> of(const TopicPartition& at) override;
  [[nodiscard]] Result<const TopicInfo*> topic(const std::string& name) override;
  [[nodiscard]] Result<Offset> at_time(const TopicPartition& at, TimestampMs time) override;

 private:
  remote::Client& client_;
  remote::OffsetFinder finder_;
  std::map<std::string, std::optional<TopicInfo>> topics_;
  std::map<TopicPartition, Ends> ends_;  ///< of all partitions of these topics
};

}  // namespace spool
