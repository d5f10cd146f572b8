#pragma once
/// Transactions as producers drive them: AddPartitionsToTxn, AddOffsetsToTxn, EndTxn,
/// TxnOffsetCommit, WriteTxnMarkers.

#include "protocol/message.h"

namespace spool::kafka {

struct AddPartitionsToTxnRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kAddPartitionsToTxn);
  struct Topic {
    std::string_view name;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("partitions", m.partitions);
    }
  };
  struct Transaction {
    std::string_view transactional_id;
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    bool verify_only = false;
    std::vector<Topic> topics;
    static void fields(auto& io, auto& m) {
      io("transactional_id", m.transactional_id, since(4));
      io("producer_id", m.producer_id, since(4));
      io("producer_epoch", m.producer_epoch, since(4));
      io("verify_only", m.verify_only, since(4));
      io("topics", m.topics, since(4));
    }
  };
  std::vector<Transaction> transactions;  ///< since version 4, between brokers
  std::string_view v3_and_below_transactional_id;
  std::int64_t v3_and_below_producer_id = 0;
  std::int16_t v3_and_below_producer_epoch = 0;
  std::vector<Topic> v3_and_below_topics;

  static void fields(auto& io, auto& m) {
    io("transactions", m.transactions, since(4));
    io("v3_and_below_transactional_id", m.v3_and_below_transactional_id, until(3));
    io("v3_and_below_producer_id", m.v3_and_below_producer_id, until(3));
    io("v3_and_below_producer_epoch", m.v3_and_below_producer_epoch, until(3));
    io("v3_and_below_topics", m.v3_and_below_topics, until(3));
  }
};

struct AddPartitionsToTxnResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kAddPartitionsToTxn);
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode partition_error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("partition_error_code", m.partition_error_code);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> results_by_partition;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("results_by_partition", m.results_by_partition);
    }
  };
  struct Transaction {
    std::string_view transactional_id;
    std::vector<Topic> topic_results;
    static void fields(auto& io, auto& m) {
      io("transactional_id", m.transactional_id, since(4));
      io("topic_results", m.topic_results, since(4));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<Transaction> results_by_transaction;
  std::vector<Topic> results_by_topic_v3_and_below;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code, since(4));
    io("results_by_transaction", m.results_by_transaction, since(4));
    io("results_by_topic_v3_and_below", m.results_by_topic_v3_and_below, until(3));
  }
};

struct AddOffsetsToTxnRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kAddOffsetsToTxn);
  std::string_view transactional_id;
  std::int64_t producer_id = 0;
  std::int16_t producer_epoch = 0;
  std::string_view group_id;

  static void fields(auto& io, auto& m) {
    io("transactional_id", m.transactional_id);
    io("producer_id", m.producer_id);
    io("producer_epoch", m.producer_epoch);
    io("group_id", m.group_id);
  }
};

struct AddOffsetsToTxnResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kAddOffsetsToTxn);
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
  }
};

struct EndTxnRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kEndTxn);
  std::string_view transactional_id;
  std::int64_t producer_id = 0;
  std::int16_t producer_epoch = 0;
  bool committed = false;  ///< false: abort

  static void fields(auto& io, auto& m) {
    io("transactional_id", m.transactional_id);
    io("producer_id", m.producer_id);
    io("producer_epoch", m.producer_epoch);
    io("committed", m.committed);
  }
};

struct EndTxnResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kEndTxn);
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("producer_id", m.producer_id, since(5));
    io("producer_epoch", m.producer_epoch, since(5));
  }
};

struct TxnOffsetCommitRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kTxnOffsetCommit);
  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t committed_offset = 0;
    std::int32_t committed_leader_epoch = -1;
    std::optional<std::string_view> committed_metadata = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("committed_offset", m.committed_offset);
      io("committed_leader_epoch", m.committed_leader_epoch, since(2));
      io("committed_metadata", m.committed_metadata);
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
  std::string_view transactional_id;
  std::string_view group_id;
  std::int64_t producer_id = 0;
  std::int16_t producer_epoch = 0;
  std::int32_t generation_id = -1;
  std::string_view member_id;
  std::optional<std::string_view> group_instance_id;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("transactional_id", m.transactional_id);
    io("group_id", m.group_id);
    io("producer_id", m.producer_id);
    io("producer_epoch", m.producer_epoch);
    io("generation_id", m.generation_id, since(3));
    io("member_id", m.member_id, since(3));
    io("group_instance_id", m.group_instance_id, since(3));
    io("topics", m.topics);
  }
};

struct TxnOffsetCommitResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kTxnOffsetCommit);
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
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

struct WriteTxnMarkersRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kWriteTxnMarkers);
  struct Topic {
    std::string_view name;
    std::vector<std::int32_t> partition_indexes;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("partition_indexes", m.partition_indexes);
    }
  };
  struct Marker {
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    bool transaction_result = false;  ///< true: commit
    std::vector<Topic> topics;
    std::int32_t coordinator_epoch = 0;
    std::int8_t transaction_version = 0;
    static void fields(auto& io, auto& m) {
      io("producer_id", m.producer_id);
      io("producer_epoch", m.producer_epoch);
      io("transaction_result", m.transaction_result);
      io("topics", m.topics);
      io("coordinator_epoch", m.coordinator_epoch);
      io("transaction_version", m.transaction_version, since(2));
    }
  };
  std::vector<Marker> markers;

  static void fields(auto& io, auto& m) { io("markers", m.markers); }
};

struct WriteTxnMarkersResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kWriteTxnMarkers);
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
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
  struct Marker {
    std::int64_t producer_id = 0;
    std::vector<Topic> topics;
    static void fields(auto& io, auto& m) {
      io("producer_id", m.producer_id);
      io("topics", m.topics);
    }
  };
  std::vector<Marker> markers;

  static void fields(auto& io, auto& m) { io("markers", m.markers); }
};

}  // namespace spool::kafka
