#pragma once
/// Configs: DescribeConfigs, AlterConfigs, IncrementalAlterConfigs, ListConfigResources.

#include "protocol/message.h"

namespace spool::kafka {

/// Types of resources that have configs.
inline constexpr std::int8_t kTopicResource = 2;
inline constexpr std::int8_t kBrokerResource = 4;
inline constexpr std::int8_t kBrokerLoggerResource = 8;
inline constexpr std::int8_t kClientMetricsResource = 16;
inline constexpr std::int8_t kGroupResource = 32;
/// Not Kafka's, and accepted only on `spool.sock`; see tier/broker_request.h.
inline constexpr std::int8_t kTierResource = 127;
/// Likewise, for a backup. A node that is in sync for all partitions describes each as a config
/// with the value "HIGH-WATERMARK TOPIC-ID PARTITION-EPOCH".
inline constexpr std::int8_t kReplicasResource = 126;

struct DescribeConfigsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeConfigs);
  struct Resource {
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    /// Null: all.
    std::optional<std::vector<std::string_view>> configuration_keys =
        std::vector<std::string_view>{};
    static void fields(auto& io, auto& m) {
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
      io("configuration_keys", m.configuration_keys);
    }
  };
  std::vector<Resource> resources;
  bool include_synonyms = false;
  bool include_documentation = false;

  static void fields(auto& io, auto& m) {
    io("resources", m.resources);
    io("include_synonyms", m.include_synonyms);
    io("include_documentation", m.include_documentation, since(3));
  }
};

struct DescribeConfigsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeConfigs);
  struct Synonym {
    std::string_view name;
    std::optional<std::string_view> value = std::string_view{};
    std::int8_t source = 0;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("value", m.value);
      io("source", m.source);
    }
  };
  struct Config {
    std::string_view name;
    std::optional<std::string_view> value = std::string_view{};
    bool read_only = false;
    std::int8_t config_source = -1;
    bool is_sensitive = false;
    std::vector<Synonym> synonyms;
    std::int8_t config_type = 0;
    std::optional<std::string_view> documentation = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("value", m.value);
      io("read_only", m.read_only);
      io("config_source", m.config_source);
      io("is_sensitive", m.is_sensitive);
      io("synonyms", m.synonyms);
      io("config_type", m.config_type, since(3));
      io("documentation", m.documentation, since(3));
    }
  };
  struct Result {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    std::vector<Config> configs;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
      io("configs", m.configs);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("results", m.results);
  }
};

struct AlterConfigsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterConfigs);
  struct Config {
    std::string_view name;
    std::optional<std::string_view> value = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("value", m.value);
    }
  };
  struct Resource {
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    std::vector<Config> configs;
    static void fields(auto& io, auto& m) {
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
      io("configs", m.configs);
    }
  };
  std::vector<Resource> resources;
  bool validate_only = false;

  static void fields(auto& io, auto& m) {
    io("resources", m.resources);
    io("validate_only", m.validate_only);
  }
};

struct AlterConfigsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterConfigs);
  struct Resource {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Resource> responses;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("responses", m.responses);
  }
};

struct IncrementalAlterConfigsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kIncrementalAlterConfigs);
  struct Config {
    std::string_view name;
    std::int8_t config_operation = 0;  ///< 0: set, 1: delete, 2: append, 3: subtract
    std::optional<std::string_view> value = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("config_operation", m.config_operation);
      io("value", m.value);
    }
  };
  struct Resource {
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    std::vector<Config> configs;
    static void fields(auto& io, auto& m) {
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
      io("configs", m.configs);
    }
  };
  std::vector<Resource> resources;
  bool validate_only = false;

  static void fields(auto& io, auto& m) {
    io("resources", m.resources);
    io("validate_only", m.validate_only);
  }
};

struct IncrementalAlterConfigsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kIncrementalAlterConfigs);
  using Resource = AlterConfigsResponse::Resource;
  std::int32_t throttle_time_ms = 0;
  std::vector<Resource> responses;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("responses", m.responses);
  }
};

struct ListConfigResourcesRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kListConfigResources);
  std::vector<std::int8_t> resource_types;  ///< empty: all; in version 0 always client metrics

  static void fields(auto& io, auto& m) { io("resource_types", m.resource_types, since(1)); }
};

struct ListConfigResourcesResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kListConfigResources);
  struct Resource {
    std::string_view resource_name;
    std::int8_t resource_type = kClientMetricsResource;
    static void fields(auto& io, auto& m) {
      io("resource_name", m.resource_name);
      io("resource_type", m.resource_type, since(1));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<Resource> config_resources;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("config_resources", m.config_resources);
  }
};

}  // namespace spool::kafka
