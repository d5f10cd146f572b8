#pragma once
/// The cluster as a whole: DescribeCluster, DescribeQuorum, UpdateFeatures, DescribeLogDirs,
/// DescribeTopicPartitions.

#include "protocol/message.h"

namespace spool::kafka {

struct DescribeClusterRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeCluster);
  bool include_cluster_authorized_operations = false;
  std::int8_t endpoint_type = 1;  ///< 1: brokers, 2: controllers
  bool include_fenced_brokers = false;

  static void fields(auto& io, auto& m) {
    io("include_cluster_authorized_operations", m.include_cluster_authorized_operations);
    io("endpoint_type", m.endpoint_type, since(1));
    io("include_fenced_brokers", m.include_fenced_brokers, since(2));
  }
};

struct DescribeClusterResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeCluster);
  struct Broker {
    std::int32_t broker_id = 0;
    std::string_view host;
    std::int32_t port = 0;
    std::optional<std::string_view> rack;
    bool is_fenced = false;
    static void fields(auto& io, auto& m) {
      io("broker_id", m.broker_id);
      io("host", m.host);
      io("port", m.port);
      io("rack", m.rack);
      io("is_fenced", m.is_fenced, since(2));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message;
  std::int8_t endpoint_type = 1;
  std::string_view cluster_id;
  std::int32_t controller_id = -1;
  std::vector<Broker> brokers;
  std::int32_t cluster_authorized_operations = kOperationsUnknown;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("endpoint_type", m.endpoint_type, since(1));
    io("cluster_id", m.cluster_id);
    io("controller_id", m.controller_id);
    io("brokers", m.brokers);
    io("cluster_authorized_operations", m.cluster_authorized_operations);
  }
};

struct DescribeQuorumRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeQuorum);
  struct Partition {
    std::int32_t partition_index = 0;
    static void fields(auto& io, auto& m) { io("partition_index", m.partition_index); }
  };
  struct Topic {
    std::string_view topic_name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_name", m.topic_name);
      io("partitions", m.partitions);
    }
  };
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) { io("topics", m.topics); }
};

struct DescribeQuorumResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeQuorum);
  struct Replica {
    std::int32_t replica_id = 0;
    Uuid replica_directory_id;
    std::int64_t log_end_offset = 0;
    std::int64_t last_fetch_timestamp = -1;
    std::int64_t last_caught_up_timestamp = -1;
    static void fields(auto& io, auto& m) {
      io("replica_id", m.replica_id);
      io("replica_directory_id", m.replica_directory_id, since(2));
      io("log_end_offset", m.log_end_offset);
      io("last_fetch_timestamp", m.last_fetch_timestamp, since(1));
      io("last_caught_up_timestamp", m.last_caught_up_timestamp, since(1));
    }
  };
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    std::int32_t leader_id = 0;
    std::int32_t leader_epoch = 0;
    std::int64_t high_watermark = 0;
    std::vector<Replica> current_voters;
    std::vector<Replica> observers;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
      io("error_message", m.error_message, since(2));
      io("leader_id", m.leader_id);
      io("leader_epoch", m.leader_epoch);
      io("high_watermark", m.high_watermark);
      io("current_voters", m.current_voters);
      io("observers", m.observers);
    }
  };
  struct Topic {
    std::string_view topic_name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_name", m.topic_name);
      io("partitions", m.partitions);
    }
  };
  struct Listener {
    std::string_view name;
    std::string_view host;
    std::uint16_t port = 0;
    static void fields(auto& io, auto& m) {
      io("name", m.name, since(2));
      io("host", m.host, since(2));
      io("port", m.port, since(2));
    }
  };
  struct Node {
    std::int32_t node_id = 0;
    std::vector<Listener> listeners;
    static void fields(auto& io, auto& m) {
      io("node_id", m.node_id, since(2));
      io("listeners", m.listeners, since(2));
    }
  };
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  std::vector<Topic> topics;
  std::vector<Node> nodes;

  static void fields(auto& io, auto& m) {
    io("error_code", m.error_code);
    io("error_message", m.error_message, since(2));
    io("topics", m.topics);
    io("nodes", m.nodes, since(2));
  }
};

struct UpdateFeaturesRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kUpdateFeatures);
  struct Update {
    std::string_view feature;
    std::int16_t max_version_level = 0;
    bool allow_downgrade = false;  ///< version 0
    std::int8_t upgrade_type = 1;  ///< 1: upgrade, 2: safe downgrade, 3: unsafe downgrade
    static void fields(auto& io, auto& m) {
      io("feature", m.feature);
      io("max_version_level", m.max_version_level);
      io("allow_downgrade", m.allow_downgrade, until(0));
      io("upgrade_type", m.upgrade_type, since(1));
    }
  };
  std::int32_t timeout_ms = 60000;
  std::vector<Update> feature_updates;
  bool validate_only = false;

  static void fields(auto& io, auto& m) {
    io("timeout_ms", m.timeout_ms);
    io("feature_updates", m.feature_updates);
    io("validate_only", m.validate_only, since(1));
  }
};

struct UpdateFeaturesResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kUpdateFeatures);
  struct Feature {
    std::string_view feature;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("feature", m.feature, until(1));
      io("error_code", m.error_code, until(1));
      io("error_message", m.error_message, until(1));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  std::vector<Feature> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("results", m.results, until(1));
  }
};

struct DescribeLogDirsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeLogDirs);
  struct Topic {
    std::string_view topic;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
      io("partitions", m.partitions);
    }
  };
  std::optional<std::vector<Topic>> topics = std::vector<Topic>{};  ///< null: all

  static void fields(auto& io, auto& m) { io("topics", m.topics); }
};

struct DescribeLogDirsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeLogDirs);
  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t partition_size = 0;
    std::int64_t offset_lag = 0;
    bool is_future_key = false;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("partition_size", m.partition_size);
      io("offset_lag", m.offset_lag);
      io("is_future_key", m.is_future_key);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("partitions", m.partitions);
    }
  };
  struct LogDir {
    ErrorCode error_code = ErrorCode::kNone;
    std::string_view log_dir;
    std::vector<Topic> topics;
    std::int64_t total_bytes = -1;   ///< -1: not known
    std::int64_t usable_bytes = -1;  ///< -1: not known
    bool is_cordoned = false;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("log_dir", m.log_dir);
      io("topics", m.topics);
      io("total_bytes", m.total_bytes, since(4));
      io("usable_bytes", m.usable_bytes, since(4));
      io("is_cordoned", m.is_cordoned, since(5));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<LogDir> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code, since(3));
    io("results", m.results);
  }
};

/// At namespace scope: Clang does not let an optional of a structure make one inside the class that
/// the structure is nested in.
struct TopicPartitionsCursor {
  std::string_view topic_name;
  std::int32_t partition_index = 0;
  static void fields(auto& io, auto& m) {
    io("topic_name", m.topic_name);
    io("partition_index", m.partition_index);
  }
};

struct DescribeTopicPartitionsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeTopicPartitions);
  struct Topic {
    std::string_view name;
    static void fields(auto& io, auto& m) { io("name", m.name); }
  };
  using Cursor = TopicPartitionsCursor;
  std::vector<Topic> topics;  ///< empty: all
  std::int32_t response_partition_limit = 2000;
  std::optional<Cursor> cursor;

  static void fields(auto& io, auto& m) {
    io("topics", m.topics);
    io("response_partition_limit", m.response_partition_limit);
    io("cursor", m.cursor);
  }
};

struct DescribeTopicPartitionsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeTopicPartitions);
  using Cursor = DescribeTopicPartitionsRequest::Cursor;
  struct Partition {
    ErrorCode error_code = ErrorCode::kNone;
    std::int32_t partition_index = 0;
    std::int32_t leader_id = 0;
    std::int32_t leader_epoch = -1;
    std::vector<std::int32_t> replica_nodes;
    std::vector<std::int32_t> isr_nodes;
    std::optional<std::vector<std::int32_t>> eligible_leader_replicas;
    std::optional<std::vector<std::int32_t>> last_known_elr;
    std::vector<std::int32_t> offline_replicas;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("partition_index", m.partition_index);
      io("leader_id", m.leader_id);
      io("leader_epoch", m.leader_epoch);
      io("replica_nodes", m.replica_nodes);
      io("isr_nodes", m.isr_nodes);
      io("eligible_leader_replicas", m.eligible_leader_replicas);
      io("last_known_elr", m.last_known_elr);
      io("offline_replicas", m.offline_replicas);
    }
  };
  struct Topic {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> name = std::string_view{};
    Uuid topic_id;
    bool is_internal = false;
    std::vector<Partition> partitions;
    std::int32_t topic_authorized_operations = kOperationsUnknown;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("name", m.name);
      io("topic_id", m.topic_id);
      io("is_internal", m.is_internal);
      io("partitions", m.partitions);
      io("topic_authorized_operations", m.topic_authorized_operations);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  std::optional<Cursor> next_cursor;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("topics", m.topics);
    io("next_cursor", m.next_cursor);
  }
};

}  // namespace spool::kafka
