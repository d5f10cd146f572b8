#pragma once
/// What is asked of a cluster beside records: topics and groups, made, shown, changed and deleted.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/rdkafka/client.h"

namespace spool::remote {

/// A config of a topic as the cluster has it.
struct ConfigValue {
  std::string value;
  bool of_topic = false;  ///< set for the topic, and not a default
  int source = 0;         ///< as DescribeConfigs numbers it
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
  std::string instance_id = {};  ///< of a static member
};
struct GroupDescription {
  std::string name;
  std::string state;  ///< Kafka's name: Stable, Empty, Dead, PreparingRebalance, ..
  std::vector<GroupMember> members;
};

/// For one thread. Where several are asked for, an error of one is in its place of the result.
class Admin {
 public:
  using Names = std::set<std::string>;
  template <class T>
  using Each = std::map<std::string, Result<T>>;

  explicit Admin(Client& client) : client_(client), rd_(client.rd()) {}

  /// Errc::kNotFound for a topic that is not there.
  [[nodiscard]] Result<Configs> topic_configs(const std::string& topic);
  [[nodiscard]] Result<Each<Configs>> topic_configs(const Names& topics);
  /// `try_only`: the cluster says whether it would, and makes nothing.
  [[nodiscard]] Result<void> create_topic(const NewTopic& topic, bool try_only);
  [[nodiscard]] Result<void> delete_topic(const std::string& topic);
  [[nodiscard]] Result<void> grow_topic(const std::string& topic, int partitions, bool try_only);
  /// Everything before these offsets goes. The new starts.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> delete_records(
      const std::map<TopicPartition, Offset>& before);

  /// The state of each group, by name; "Unknown" before Kafka 2.6.
  [[nodiscard]] Result<std::map<std::string, std::string>> list_groups();
  /// A group that is not there is in state Dead.
  [[nodiscard]] Result<Each<GroupDescription>> describe_groups(const Names& groups);
  [[nodiscard]] Result<Each<GroupRecord>> group_offsets(const Names& groups);
  /// Errc::kConflict while a group has members that read these topics.
  [[nodiscard]] Each<void> set_group_offsets(
      const std::map<std::string, std::vector<OffsetChange>>& offsets);
  [[nodiscard]] Result<void> delete_group_offsets(const std::string& group,
                                                  const std::vector<TopicPartition>& partitions);
  /// Errc::kConflict while the group has members.
  [[nodiscard]] Result<void> delete_group(const std::string& group);

 private:
  using Event = std::unique_ptr<rd_kafka_event_t, void (*)(rd_kafka_event_t*)>;
  using Ask = std::function<void(const rd_kafka_AdminOptions_t*, rd_kafka_queue_t*)>;
  /// A request whose response is due.
  struct Pending {
    Client* client = nullptr;
    std::unique_ptr<rd_kafka_queue_t, void (*)(rd_kafka_queue_t*)> queue;
    std::string subject;
    Permissions needs;
  };
  struct Reply {
    Event event;
    Permissions needs;
  };

  [[nodiscard]] Result<Pending> send(Client& client, std::string subject, Permissions needs,
                                     const Ask& ask, bool try_only = false);
  /// With `stalled`, gives up and sets it when librdkafka has stopped working on the request.
  [[nodiscard]] Result<Reply> receive(Result<Pending> pending, bool* stalled = nullptr);
  /// Sends a request for each name that `out` lacks, `window` at a time. An error that is worth a
  /// retry or that ends the command is returned, and leaves `out` incomplete.
  template <class T>
  [[nodiscard]] Result<void> pipeline(
      const Names& names, std::size_t window, Each<T>& out,
      const std::function<Result<Pending>(const std::string&)>& request,
      const std::function<Result<T>(const std::string&, const Reply&)>& read);
  /// `partitions` may be null for all.
  [[nodiscard]] Result<void> fetch_offsets(const Names& groups,
                                           const rd_kafka_topic_partition_list_t* partitions,
                                           Each<GroupRecord>& out);
  /// librdkafka aborts on a request that the coordinator does not know, and hides which it knows.
  /// So the coordinator's age is judged by its version of OffsetFetch.
  [[nodiscard]] Result<void> require_version(const std::string& group, std::int16_t offset_fetch,
                                             std::string_view otherwise);
  [[nodiscard]] Result<void> open_offsets_client(const std::string& group);
  [[nodiscard]] Result<void> topic_result(const rd_kafka_topic_result_t** results,
                                          std::size_t count, const std::string& topic,
                                          const Permissions& needs);
  [[nodiscard]] Result<void> group_result(const rd_kafka_group_result_t** results,
                                          std::size_t count, const std::string& group,
                                          const Permissions& needs, GroupRecord* record = nullptr);

  Client& client_;
  const Rdkafka& rd_;
  std::atomic<std::int16_t> offset_fetch_version_ = INT16_MAX;  ///< the oldest that was sent
  /// librdkafka crashes on an OffsetFetch response with a coordinator error, unless the instance
  /// has a group.id. This one has that of the first group requested, which it never joins.
  std::unique_ptr<Client> offsets_client_;
};

/// The result of a request for one name.
template <class T>
[[nodiscard]] Result<T> only_result(Result<Admin::Each<T>> each) {
  if (!each) return fail(std::move(each.error()));
  return std::move(each->begin()->second);
}

}  // namespace spool::remote
