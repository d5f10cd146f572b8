#pragma once
/// Metadata: brokers, topics and the leaders of their partitions.

#include "protocol/message.h"

namespace spool::kafka {

struct MetadataRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kMetadata);
  struct Topic {
    Uuid topic_id;
    std::optional<std::string_view> name = std::string_view{};  ///< null: asked for by its id
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(10));
      io("name", m.name, null_since(10));
    }
  };
  std::optional<std::vector<Topic>> topics = std::vector<Topic>{};  ///< null: all; v0: empty is all
  bool allow_auto_topic_creation = true;
  bool include_cluster_authorized_operations = false;
  bool include_topic_authorized_operations = false;

  static void fields(auto& io, auto& m) {
    io("topics", m.topics, null_since(1));
    io("allow_auto_topic_creation", m.allow_auto_topic_creation, since(4));
    io("include_cluster_authorized_operations", m.include_cluster_authorized_operations,
       since(8).until(10));
    io("include_topic_authorized_operations", m.include_topic_authorized_operations, since(8));
  }
};

struct MetadataResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kMetadata);
  struct Broker {
    std::int32_t node_id = 0;
    std::string_view host;
    std::int32_t port = 0;
    std::optional<std::string_view> rack;
    static void fields(auto& io, auto& m) {
      io("node_id", m.node_id);
      io("host", m.host);
      io("port", m.port);
      io("rack", m.rack, since(1));
    }
  };
  struct Partition {
    ErrorCode error_code = ErrorCode::kNone;
    std::int32_t partition_index = 0;
    std::int32_t leader_id = 0;
    std::int32_t leader_epoch = -1;
    std::vector<std::int32_t> replica_nodes;
    std::vector<std::int32_t> isr_nodes;
    std::vector<std::int32_t> offline_replicas;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("partition_index", m.partition_index);
      io("leader_id", m.leader_id);
      io("leader_epoch", m.leader_epoch, since(7));
      io("replica_nodes", m.replica_nodes);
      io("isr_nodes", m.isr_nodes);
      io("offline_replicas", m.offline_replicas, since(5));
    }
  };
  struct Topic {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> name = std::string_view{};  ///< null: unknown for this id
    Uuid topic_id;
    bool is_internal = false;
    std::vector<Partition> partitions;
    std::int32_t topic_authorized_operations = kOperationsUnknown;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("name", m.name, null_since(12));
      io("topic_id", m.topic_id, since(10));
      io("is_internal", m.is_internal, since(1));
      io("partitions", m.partitions);
      io("topic_authorized_operations", m.topic_authorized_operations, since(8));
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Broker> brokers;
  std::optional<std::string_view> cluster_id;
  std::int32_t controller_id = -1;
  std::vector<Topic> topics;
  std::int32_t cluster_authorized_operations = kOperationsUnknown;
  ErrorCode error_code = ErrorCode::kNone;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(3));
    io("brokers", m.brokers);
    io("cluster_id", m.cluster_id, since(2));
    io("controller_id", m.controller_id, since(1));
    io("topics", m.topics);
    io("cluster_authorized_operations", m.cluster_authorized_operations, since(8).until(10));
    io("error_code", m.error_code, since(13));
  }
};

}  // namespace spool::kafka
