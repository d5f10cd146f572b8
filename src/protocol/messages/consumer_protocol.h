#pragma once
/// What consumers tell each other through the group: the metadata of a member (JoinGroup) and its
/// assignment (SyncGroup). Each stands behind its version of two bytes; one from a newer client is
/// read as far as we know it, and its further bytes are not looked at.

#include "protocol/message.h"

namespace spool::kafka {

struct ConsumerProtocolSubscription {
  static constexpr wire::Api kApi{-1, "ConsumerProtocolSubscription", {0, 3}};
  struct TopicPartition {
    std::string_view topic;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic, since(1));
      io("partitions", m.partitions, since(1));
    }
  };
  std::vector<std::string_view> topics;
  std::optional<Bytes> user_data;
  std::vector<TopicPartition> owned_partitions;
  std::int32_t generation_id = -1;
  std::optional<std::string_view> rack_id;

  static void fields(auto& io, auto& m) {
    io("topics", m.topics);
    io("user_data", m.user_data);
    io("owned_partitions", m.owned_partitions, since(1));
    io("generation_id", m.generation_id, since(2));
    io("rack_id", m.rack_id, since(3));
  }
};

struct ConsumerProtocolAssignment {
  static constexpr wire::Api kApi{-1, "ConsumerProtocolAssignment", {0, 3}};
  struct TopicPartition {
    std::string_view topic;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
      io("partitions", m.partitions);
    }
  };
  std::vector<TopicPartition> assigned_partitions;
  std::optional<Bytes> user_data;

  static void fields(auto& io, auto& m) {
    io("assigned_partitions", m.assigned_partitions);
    io("user_data", m.user_data);
  }
};

/// From `bytes` with the version in front; borrowed from there. Errors: kInvalid.
[[nodiscard]] Result<ConsumerProtocolSubscription> read_subscription(Bytes bytes);
[[nodiscard]] Result<ConsumerProtocolAssignment> read_assignment(Bytes bytes);
/// Reads only the fields of version 0, as Kafka's coordinator does: some clients write just those
/// under a later version number.
[[nodiscard]] Result<std::vector<std::string_view>> read_subscribed_topics(Bytes bytes);
/// With the version in front.
[[nodiscard]] Result<> write_subscription(const ConsumerProtocolSubscription& subscription,
                                          std::int16_t version, wire::Output& out);
[[nodiscard]] Result<> write_assignment(const ConsumerProtocolAssignment& assignment,
                                        std::int16_t version, wire::Output& out);

}  // namespace spool::kafka
