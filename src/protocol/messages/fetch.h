#pragma once
/// Fetch: record batches from partitions, with sessions (the request names only what changed).

#include <limits>

#include "protocol/message.h"

namespace spool::kafka {

/// At namespace scope: Clang does not let an optional of a structure make one inside the class that
/// the structure is nested in.
struct FetchReplicaState {
  std::int32_t replica_id = -1;
  std::int64_t replica_epoch = -1;
  static void fields(auto& io, auto& m) {
    io("replica_id", m.replica_id, since(15));
    io("replica_epoch", m.replica_epoch, since(15));
  }
};

struct FetchRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kFetch);
  struct Partition {
    std::int32_t partition = 0;
    std::int32_t current_leader_epoch = -1;
    std::int64_t fetch_offset = 0;
    std::int32_t last_fetched_epoch = -1;
    std::int64_t log_start_offset = -1;
    std::int32_t partition_max_bytes = 0;
    Uuid replica_directory_id;
    std::int64_t high_watermark = std::numeric_limits<std::int64_t>::max();
    static void fields(auto& io, auto& m) {
      io("partition", m.partition);
      io("current_leader_epoch", m.current_leader_epoch, since(9));
      io("fetch_offset", m.fetch_offset);
      io("last_fetched_epoch", m.last_fetched_epoch, since(12));
      io("log_start_offset", m.log_start_offset, since(5));
      io("partition_max_bytes", m.partition_max_bytes);
      io.tagged(0, "replica_directory_id", m.replica_directory_id, since(17));
      io.tagged(1, "high_watermark", m.high_watermark, since(18),
                std::numeric_limits<std::int64_t>::max());
    }
  };
  struct Topic {
    Uuid topic_id;
    std::string_view topic;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(13));
      io("topic", m.topic, until(12));
      io("partitions", m.partitions);
    }
  };
  struct ForgottenTopic {
    Uuid topic_id;
    std::string_view topic;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(13));
      io("topic", m.topic, since(7).until(12));
      io("partitions", m.partitions, since(7));
    }
  };
  using ReplicaState = FetchReplicaState;
  std::int32_t replica_id = -1;  ///< until version 14, then in replica_state
  std::int32_t max_wait_ms = 0;
  std::int32_t min_bytes = 0;
  std::int32_t max_bytes = std::numeric_limits<std::int32_t>::max();
  std::int8_t isolation_level = 0;  ///< 1: read_committed
  std::int32_t session_id = 0;
  std::int32_t session_epoch = -1;  ///< -1: without a session
  std::vector<Topic> topics;
  std::vector<ForgottenTopic> forgotten_topics_data;
  std::string_view rack_id;
  std::optional<std::string_view> cluster_id;
  std::optional<ReplicaState> replica_state;

  static void fields(auto& io, auto& m) {
    io("replica_id", m.replica_id, until(14));
    io("max_wait_ms", m.max_wait_ms);
    io("min_bytes", m.min_bytes);
    io("max_bytes", m.max_bytes);
    io("isolation_level", m.isolation_level);
    io("session_id", m.session_id, since(7));
    io("session_epoch", m.session_epoch, since(7));
    io("topics", m.topics);
    io("forgotten_topics_data", m.forgotten_topics_data, since(7));
    io("rack_id", m.rack_id, since(11));
    io.tagged(0, "cluster_id", m.cluster_id, since(12));
    io.tagged(1, "replica_state", m.replica_state, since(15));
  }
};

struct FetchEpochEnd {
  std::int32_t epoch = -1;
  std::int64_t end_offset = -1;
  static void fields(auto& io, auto& m) {
    io("epoch", m.epoch, since(12));
    io("end_offset", m.end_offset, since(12));
  }
};

struct FetchLeader {
  std::int32_t leader_id = -1;
  std::int32_t leader_epoch = -1;
  static void fields(auto& io, auto& m) {
    io("leader_id", m.leader_id, since(12));
    io("leader_epoch", m.leader_epoch, since(12));
  }
};

struct FetchSnapshotId {
  std::int64_t end_offset = -1;
  std::int32_t epoch = -1;
  static void fields(auto& io, auto& m) {
    io("end_offset", m.end_offset);
    io("epoch", m.epoch);
  }
};

struct FetchResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kFetch);
  struct AbortedTransaction {
    std::int64_t producer_id = 0;
    std::int64_t first_offset = 0;
    static void fields(auto& io, auto& m) {
      io("producer_id", m.producer_id);
      io("first_offset", m.first_offset);
    }
  };
  using EpochEnd = FetchEpochEnd;
  using Leader = FetchLeader;
  using SnapshotId = FetchSnapshotId;
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::int64_t high_watermark = 0;
    std::int64_t last_stable_offset = -1;
    std::int64_t log_start_offset = -1;
    /// Null for those who read uncommitted records too.
    std::optional<std::vector<AbortedTransaction>> aborted_transactions =
        std::vector<AbortedTransaction>{};
    std::int32_t preferred_read_replica = -1;
    Records records;  ///< no records are Bytes{}: a broker never sends null, and not all take it
    std::optional<EpochEnd> diverging_epoch;
    std::optional<Leader> current_leader;
    std::optional<SnapshotId> snapshot_id;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
      io("high_watermark", m.high_watermark);
      io("last_stable_offset", m.last_stable_offset);
      io("log_start_offset", m.log_start_offset, since(5));
      io("aborted_transactions", m.aborted_transactions);
      io("preferred_read_replica", m.preferred_read_replica, since(11));
      io("records", m.records);
      io.tagged(0, "diverging_epoch", m.diverging_epoch, since(12));
      io.tagged(1, "current_leader", m.current_leader, since(12));
      io.tagged(2, "snapshot_id", m.snapshot_id, since(12));
    }
  };
  struct Topic {
    Uuid topic_id;
    std::string_view topic;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(13));
      io("topic", m.topic, until(12));
      io("partitions", m.partitions);
    }
  };
  struct NodeEndpoint {
    std::int32_t node_id = 0;
    std::string_view host;
    std::int32_t port = 0;
    std::optional<std::string_view> rack;
    static void fields(auto& io, auto& m) {
      io("node_id", m.node_id, since(16));
      io("host", m.host, since(16));
      io("port", m.port, since(16));
      io("rack", m.rack, since(16));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::int32_t session_id = 0;
  std::vector<Topic> responses;
  std::vector<NodeEndpoint> node_endpoints;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code, since(7));
    io("session_id", m.session_id, since(7));
    io("responses", m.responses);
    io.tagged(0, "node_endpoints", m.node_endpoints, since(16));
  }
};

}  // namespace spool::kafka
