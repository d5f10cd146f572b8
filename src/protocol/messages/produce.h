#pragma once
/// Produce: record batches to partitions.

#include "protocol/message.h"

namespace spool::kafka {

struct ProduceRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kProduce);
  struct Partition {
    std::int32_t index = 0;
    /// Borrowed from the frame: whoever owns the frame may change them in place.
    Records records;
    static void fields(auto& io, auto& m) {
      io("index", m.index);
      io("records", m.records);
    }
  };
  struct Topic {
    Uuid topic_id;
    std::string_view name;
    std::vector<Partition> partition_data;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(13));
      io("name", m.name, until(12));
      io("partition_data", m.partition_data);
    }
  };
  std::optional<std::string_view> transactional_id;
  std::int16_t acks = 0;  ///< 0: no response at all is sent; 1; -1: all
  std::int32_t timeout_ms = 0;
  std::vector<Topic> topic_data;

  static void fields(auto& io, auto& m) {
    io("transactional_id", m.transactional_id);
    io("acks", m.acks);
    io("timeout_ms", m.timeout_ms);
    io("topic_data", m.topic_data);
  }
};

/// At namespace scope: Clang does not let an optional of a structure make one inside the class that
/// the structure is nested in.
struct ProduceLeader {
  std::int32_t leader_id = -1;
  std::int32_t leader_epoch = -1;
  static void fields(auto& io, auto& m) {
    io("leader_id", m.leader_id, since(10));
    io("leader_epoch", m.leader_epoch, since(10));
  }
};

struct ProduceResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kProduce);
  struct RecordError {
    std::int32_t batch_index = 0;
    std::optional<std::string_view> batch_index_error_message;
    static void fields(auto& io, auto& m) {
      io("batch_index", m.batch_index, since(8));
      io("batch_index_error_message", m.batch_index_error_message, since(8));
    }
  };
  using Leader = ProduceLeader;
  struct Partition {
    std::int32_t index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::int64_t base_offset = 0;
    std::int64_t log_append_time_ms = -1;
    std::int64_t log_start_offset = -1;
    std::vector<RecordError> record_errors;
    std::optional<std::string_view> error_message;
    std::optional<Leader> current_leader;
    static void fields(auto& io, auto& m) {
      io("index", m.index);
      io("error_code", m.error_code);
      io("base_offset", m.base_offset);
      io("log_append_time_ms", m.log_append_time_ms);
      io("log_start_offset", m.log_start_offset, since(5));
      io("record_errors", m.record_errors, since(8));
      io("error_message", m.error_message, since(8));
      io.tagged(0, "current_leader", m.current_leader, since(10));
    }
  };
  struct Topic {
    Uuid topic_id;
    std::string_view name;
    std::vector<Partition> partition_responses;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(13));
      io("name", m.name, until(12));
      io("partition_responses", m.partition_responses);
    }
  };
  struct NodeEndpoint {
    std::int32_t node_id = 0;
    std::string_view host;
    std::int32_t port = 0;
    std::optional<std::string_view> rack;
    static void fields(auto& io, auto& m) {
      io("node_id", m.node_id, since(10));
      io("host", m.host, since(10));
      io("port", m.port, since(10));
      io("rack", m.rack, since(10));
    }
  };
  std::vector<Topic> responses;
  std::int32_t throttle_time_ms = 0;
  std::vector<NodeEndpoint> node_endpoints;

  static void fields(auto& io, auto& m) {
    io("responses", m.responses);
    io("throttle_time_ms", m.throttle_time_ms);
    io.tagged(0, "node_endpoints", m.node_endpoints, since(10));
  }
};

}  // namespace spool::kafka
