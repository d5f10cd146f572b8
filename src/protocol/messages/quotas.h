#pragma once
/// Quotas of clients: DescribeClientQuotas, AlterClientQuotas.

#include "protocol/message.h"

namespace spool::kafka {

/// What a quota is for, as user or client-id; a null name is the default of its type.
struct QuotaEntity {
  std::string_view entity_type;
  std::optional<std::string_view> entity_name = std::string_view{};
  static void fields(auto& io, auto& m) {
    io("entity_type", m.entity_type);
    io("entity_name", m.entity_name);
  }
};

struct DescribeClientQuotasRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeClientQuotas);
  struct Component {
    std::string_view entity_type;
    std::int8_t match_type = 0;  ///< 0: this name, 1: the default, 2: any that is named
    std::optional<std::string_view> match = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("entity_type", m.entity_type);
      io("match_type", m.match_type);
      io("match", m.match);
    }
  };
  std::vector<Component> components;
  bool strict = false;

  static void fields(auto& io, auto& m) {
    io("components", m.components);
    io("strict", m.strict);
  }
};

struct DescribeClientQuotasResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeClientQuotas);
  struct Value {
    std::string_view key;
    double value = 0;
    static void fields(auto& io, auto& m) {
      io("key", m.key);
      io("value", m.value);
    }
  };
  struct Entry {
    std::vector<QuotaEntity> entity;
    std::vector<Value> values;
    static void fields(auto& io, auto& m) {
      io("entity", m.entity);
      io("values", m.values);
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  std::optional<std::vector<Entry>> entries = std::vector<Entry>{};

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("entries", m.entries);
  }
};

struct AlterClientQuotasRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterClientQuotas);
  struct Op {
    std::string_view key;
    double value = 0;
    bool remove = false;
    static void fields(auto& io, auto& m) {
      io("key", m.key);
      io("value", m.value);
      io("remove", m.remove);
    }
  };
  struct Entry {
    std::vector<QuotaEntity> entity;
    std::vector<Op> ops;
    static void fields(auto& io, auto& m) {
      io("entity", m.entity);
      io("ops", m.ops);
    }
  };
  std::vector<Entry> entries;
  bool validate_only = false;

  static void fields(auto& io, auto& m) {
    io("entries", m.entries);
    io("validate_only", m.validate_only);
  }
};

struct AlterClientQuotasResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterClientQuotas);
  struct Entry {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    std::vector<QuotaEntity> entity;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("entity", m.entity);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Entry> entries;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("entries", m.entries);
  }
};

}  // namespace spool::kafka
