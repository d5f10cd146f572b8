#pragma once
/// Producers: InitProducerId, DescribeProducers.

#include "protocol/message.h"

namespace spool::kafka {

struct InitProducerIdRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kInitProducerId);
  std::optional<std::string_view> transactional_id = std::string_view{};  ///< null: idempotent only
  std::int32_t transaction_timeout_ms = 0;
  std::int64_t producer_id = -1;  ///< -1: a new one
  std::int16_t producer_epoch = -1;

  static void fields(auto& io, auto& m) {
    io("transactional_id", m.transactional_id);
    io("transaction_timeout_ms", m.transaction_timeout_ms);
    io("producer_id", m.producer_id, since(3));
    io("producer_epoch", m.producer_epoch, since(3));
  }
};

struct InitProducerIdResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kInitProducerId);
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = 0;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("producer_id", m.producer_id);
    io("producer_epoch", m.producer_epoch);
  }
};

struct DescribeProducersRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeProducers);
  struct Topic {
    std::string_view name;
    std::vector<std::int32_t> partition_indexes;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("partition_indexes", m.partition_indexes);
    }
  };
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) { io("topics", m.topics); }
};

struct DescribeProducersResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeProducers);
  struct Producer {
    std::int64_t producer_id = 0;
    std::int32_t producer_epoch = 0;
    std::int32_t last_sequence = -1;
    std::int64_t last_timestamp = -1;
    std::int32_t coordinator_epoch = 0;
    std::int64_t current_txn_start_offset = -1;
    static void fields(auto& io, auto& m) {
      io("producer_id", m.producer_id);
      io("producer_epoch", m.producer_epoch);
      io("last_sequence", m.last_sequence);
      io("last_timestamp", m.last_timestamp);
      io("coordinator_epoch", m.coordinator_epoch);
      io("current_txn_start_offset", m.current_txn_start_offset);
    }
  };
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message;
    std::vector<Producer> active_producers;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("active_producers", m.active_producers);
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
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("topics", m.topics);
  }
};

}  // namespace spool::kafka
