#pragma once
/// Where partitions are: ElectLeaders, AlterPartitionReassignments, ListPartitionReassignments.

#include "protocol/message.h"

namespace spool::kafka {

struct ElectLeadersRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kElectLeaders);
  struct Topic {
    std::string_view topic;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
      io("partitions", m.partitions);
    }
  };
  std::int8_t election_type = 0;  ///< 0: the preferred one, 1: unclean if need be
  std::optional<std::vector<Topic>> topic_partitions = std::vector<Topic>{};  ///< null: all
  std::int32_t timeout_ms = 60000;

  static void fields(auto& io, auto& m) {
    io("election_type", m.election_type, since(1));
    io("topic_partitions", m.topic_partitions);
    io("timeout_ms", m.timeout_ms);
  }
};

struct ElectLeadersResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kElectLeaders);
  struct Partition {
    std::int32_t partition_id = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("partition_id", m.partition_id);
      io("error_code", m.error_code);
      io("error_message", m.error_message);
    }
  };
  struct Topic {
    std::string_view topic;
    std::vector<Partition> partition_result;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
      io("partition_result", m.partition_result);
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<Topic> replica_election_results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code, since(1));
    io("replica_election_results", m.replica_election_results);
  }
};

struct AlterPartitionReassignmentsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterPartitionReassignments);
  struct Partition {
    std::int32_t partition_index = 0;
    std::optional<std::vector<std::int32_t>> replicas;  ///< null: stop moving it
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("replicas", m.replicas);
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
  std::int32_t timeout_ms = 60000;
  bool allow_replication_factor_change = true;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("timeout_ms", m.timeout_ms);
    io("allow_replication_factor_change", m.allow_replication_factor_change, since(1));
    io("topics", m.topics);
  }
};

struct AlterPartitionReassignmentsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterPartitionReassignments);
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
      io("error_message", m.error_message);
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
  bool allow_replication_factor_change = true;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  std::vector<Topic> responses;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("allow_replication_factor_change", m.allow_replication_factor_change, since(1));
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("responses", m.responses);
  }
};

struct ListPartitionReassignmentsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kListPartitionReassignments);
  struct Topic {
    std::string_view name;
    std::vector<std::int32_t> partition_indexes;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("partition_indexes", m.partition_indexes);
    }
  };
  std::int32_t timeout_ms = 60000;
  std::optional<std::vector<Topic>> topics;  ///< null: all

  static void fields(auto& io, auto& m) {
    io("timeout_ms", m.timeout_ms);
    io("topics", m.topics);
  }
};

struct ListPartitionReassignmentsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kListPartitionReassignments);
  struct Partition {
    std::int32_t partition_index = 0;
    std::vector<std::int32_t> replicas;
    std::vector<std::int32_t> adding_replicas;
    std::vector<std::int32_t> removing_replicas;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("replicas", m.replicas);
      io("adding_replicas", m.adding_replicas);
      io("removing_replicas", m.removing_replicas);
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
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("topics", m.topics);
  }
};

}  // namespace spool::kafka
