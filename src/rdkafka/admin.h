#pragma once
/// What is asked of a cluster beside records: topics and groups, made, shown, changed and deleted.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rdkafka/client.h"

namespace spool::remote {

/// A config of a topic as the cluster has it.
struct ConfigValue {
  std::string value;
  bool of_topic = false;  ///< set for the topic, and not a default
};
using Configs = std::map<std::string, ConfigValue, std::less<>>;

struct NewTopic {
  std::string name;
  int partitions = 1;
  int replicas = -1;  ///< -1: as the cluster's default says
  std::map<std::string, std::string, std::less<>> configs;
};

struct GroupMember {
  std::string id;
  std::string client_id;
  std::string host;
  std::vector<TopicPartition> assigned;
};
struct GroupDescription {
  std::string name;
  std::string state;  ///< Kafka's name: Stable, Empty, Dead, PreparingRebalance, ..
  std::vector<GroupMember> members;
};

/// For one thread. Where several are asked for, an error of one is in its place of the result.
class Admin {
 public:
  explicit Admin(Client& client) : client_(client), rd_(client.rd()) {}

  /// Errc::kNotFound for a topic that is not there.
  [[nodiscard]] Result<Configs> topic_configs(const std::string& topic);
  /// `try_only`: the cluster says whether it would, and makes nothing.
  [[nodiscard]] Result<void> create_topic(const NewTopic& topic, bool try_only);
  [[nodiscard]] Result<void> delete_topic(const std::string& topic);
  [[nodiscard]] Result<void> grow_topic(const std::string& topic, int partitions, bool try_only);
  /// Everything before these offsets goes. The new starts.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> delete_records(
      const std::map<TopicPartition, Offset>& before);

  /// The state of each group, by name.
  [[nodiscard]] Result<std::map<std::string, std::string>> list_groups();
  /// A group that is not there is in state Dead.
  [[nodiscard]] Result<GroupDescription> describe_group(const std::string& group);
  [[nodiscard]] Result<GroupRecord> group_offsets(const std::string& group);
  /// Errc::kConflict while the group has members that read these topics.
  [[nodiscard]] Result<void> set_group_offsets(const std::string& group,
                                               const std::vector<OffsetChange>& offsets);
  [[nodiscard]] Result<void> delete_group_offsets(const std::string& group,
                                                  const std::vector<TopicPartition>& partitions);
  /// Errc::kConflict while the group has members.
  [[nodiscard]] Result<void> delete_group(const std::string& group);

 private:
  using Event = std::unique_ptr<rd_kafka_event_t, void (*)(rd_kafka_event_t*)>;
  /// Calls `ask` with a queue and waits for what comes out of it.
  [[nodiscard]] Result<Event> run(
      const std::string& subject,
      const std::function<void(const rd_kafka_AdminOptions_t*, rd_kafka_queue_t*)>& ask,
      bool try_only = false);
  [[nodiscard]] Result<void> topic_result(const rd_kafka_topic_result_t** results,
                                          std::size_t count, const std::string& topic);
  [[nodiscard]] Result<void> group_result(const rd_kafka_group_result_t** results,
                                          std::size_t count, const std::string& group,
                                          GroupRecord* record = nullptr);

  Client& client_;
  const Rdkafka& rd_;
  /// librdkafka crashes on an OffsetFetch response with a coordinator error, unless the instance
  /// has a group.id. This one has that of the first group requested, which it never joins.
  std::unique_ptr<Client> offsets_client_;
};

}  // namespace spool::remote
