#pragma once
/// Making and deleting topics and what is in them: CreateTopics, DeleteTopics, CreatePartitions,
/// DeleteRecords.

#include "protocol/message.h"

namespace spool::kafka {

struct CreateTopicsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kCreateTopics);
  struct Assignment {
    std::int32_t partition_index = 0;
    std::vector<std::int32_t> broker_ids;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("broker_ids", m.broker_ids);
    }
  };
  struct Config {
    std::string_view name;
    std::optional<std::string_view> value = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("value", m.value);
    }
  };
  struct Topic {
    std::string_view name;
    std::int32_t num_partitions = 0;      ///< -1: the broker's default
    std::int16_t replication_factor = 0;  ///< -1: the broker's default
    std::vector<Assignment> assignments;
    std::vector<Config> configs;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("num_partitions", m.num_partitions);
      io("replication_factor", m.replication_factor);
      io("assignments", m.assignments);
      io("configs", m.configs);
    }
  };
  std::vector<Topic> topics;
  std::int32_t timeout_ms = 60000;
  bool validate_only = false;

  static void fields(auto& io, auto& m) {
    io("topics", m.topics);
    io("timeout_ms", m.timeout_ms);
    io("validate_only", m.validate_only);
  }
};

struct CreateTopicsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kCreateTopics);
  struct Config {
    std::string_view name;
    std::optional<std::string_view> value = std::string_view{};
    bool read_only = false;
    std::int8_t config_source = -1;
    bool is_sensitive = false;
    static void fields(auto& io, auto& m) {
      io("name", m.name, since(5));
      io("value", m.value, since(5));
      io("read_only", m.read_only, since(5));
      io("config_source", m.config_source, since(5));
      io("is_sensitive", m.is_sensitive, since(5));
    }
  };
  struct Topic {
    std::string_view name;
    Uuid topic_id;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    ErrorCode topic_config_error_code = ErrorCode::kNone;
    std::int32_t num_partitions = -1;
    std::int16_t replication_factor = -1;
    std::optional<std::vector<Config>> configs = std::vector<Config>{};
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("topic_id", m.topic_id, since(7));
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("num_partitions", m.num_partitions, since(5));
      io("replication_factor", m.replication_factor, since(5));
      io("configs", m.configs, since(5));
      io.tagged(0, "topic_config_error_code", m.topic_config_error_code, since(5));
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("topics", m.topics);
  }
};

struct DeleteTopicsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteTopics);
  struct Topic {
    std::optional<std::string_view> name;  ///< null: meant by its id
    Uuid topic_id;
    static void fields(auto& io, auto& m) {
      io("name", m.name, since(6));
      io("topic_id", m.topic_id, since(6));
    }
  };
  std::vector<Topic> topics;                  ///< since version 6
  std::vector<std::string_view> topic_names;  ///< until version 5
  std::int32_t timeout_ms = 0;

  static void fields(auto& io, auto& m) {
    io("topics", m.topics, since(6));
    io("topic_names", m.topic_names, until(5));
    io("timeout_ms", m.timeout_ms);
  }
};

struct DeleteTopicsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteTopics);
  struct Topic {
    std::optional<std::string_view> name = std::string_view{};
    Uuid topic_id;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message;
    static void fields(auto& io, auto& m) {
      io("name", m.name, null_since(6));
      io("topic_id", m.topic_id, since(6));
      io("error_code", m.error_code);
      io("error_message", m.error_message, since(5));
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> responses;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("responses", m.responses);
  }
};

struct CreatePartitionsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kCreatePartitions);
  struct Assignment {
    std::vector<std::int32_t> broker_ids;
    static void fields(auto& io, auto& m) { io("broker_ids", m.broker_ids); }
  };
  struct Topic {
    std::string_view name;
    std::int32_t count = 0;  ///< how many there shall be in all
    std::optional<std::vector<Assignment>> assignments = std::vector<Assignment>{};
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("count", m.count);
      io("assignments", m.assignments);
    }
  };
  std::vector<Topic> topics;
  std::int32_t timeout_ms = 0;
  bool validate_only = false;

  static void fields(auto& io, auto& m) {
    io("topics", m.topics);
    io("timeout_ms", m.timeout_ms);
    io("validate_only", m.validate_only);
  }
};

struct CreatePartitionsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kCreatePartitions);
  struct Topic {
    std::string_view name;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("error_code", m.error_code);
      io("error_message", m.error_message);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("results", m.results);
  }
};

struct DeleteRecordsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteRecords);
  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t offset = 0;  ///< -1: the high watermark
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("offset", m.offset);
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
  std::vector<Topic> topics;
  std::int32_t timeout_ms = 0;

  static void fields(auto& io, auto& m) {
    io("topics", m.topics);
    io("timeout_ms", m.timeout_ms);
  }
};

struct DeleteRecordsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteRecords);
  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t low_watermark = 0;
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("low_watermark", m.low_watermark);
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

}  // namespace spool::kafka
