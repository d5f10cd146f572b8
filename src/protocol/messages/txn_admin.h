#pragma once
/// Looking at transactions: ListTransactions, DescribeTransactions.

#include "protocol/message.h"

namespace spool::kafka {

struct ListTransactionsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kListTransactions);
  std::vector<std::string_view> state_filters;    ///< empty: all
  std::vector<std::int64_t> producer_id_filters;  ///< empty: all
  std::int64_t duration_filter = -1;              ///< only those that run for longer, in ms
  std::optional<std::string_view> transactional_id_pattern;

  static void fields(auto& io, auto& m) {
    io("state_filters", m.state_filters);
    io("producer_id_filters", m.producer_id_filters);
    io("duration_filter", m.duration_filter, since(1));
    io("transactional_id_pattern", m.transactional_id_pattern, since(2));
  }
};

struct ListTransactionsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kListTransactions);
  struct Transaction {
    std::string_view transactional_id;
    std::int64_t producer_id = 0;
    std::string_view transaction_state;
    static void fields(auto& io, auto& m) {
      io("transactional_id", m.transactional_id);
      io("producer_id", m.producer_id);
      io("transaction_state", m.transaction_state);
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<std::string_view> unknown_state_filters;
  std::vector<Transaction> transaction_states;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("unknown_state_filters", m.unknown_state_filters);
    io("transaction_states", m.transaction_states);
  }
};

struct DescribeTransactionsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeTransactions);
  std::vector<std::string_view> transactional_ids;

  static void fields(auto& io, auto& m) { io("transactional_ids", m.transactional_ids); }
};

struct DescribeTransactionsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeTransactions);
  struct Topic {
    std::string_view topic;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
      io("partitions", m.partitions);
    }
  };
  struct Transaction {
    ErrorCode error_code = ErrorCode::kNone;
    std::string_view transactional_id;
    std::string_view transaction_state;
    std::int32_t transaction_timeout_ms = 0;
    std::int64_t transaction_start_time_ms = 0;
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    std::vector<Topic> topics;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("transactional_id", m.transactional_id);
      io("transaction_state", m.transaction_state);
      io("transaction_timeout_ms", m.transaction_timeout_ms);
      io("transaction_start_time_ms", m.transaction_start_time_ms);
      io("producer_id", m.producer_id);
      io("producer_epoch", m.producer_epoch);
      io("topics", m.topics);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Transaction> transaction_states;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("transaction_states", m.transaction_states);
  }
};

}  // namespace spool::kafka
