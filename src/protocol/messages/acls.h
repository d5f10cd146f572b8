#pragma once
/// Who may do what: DescribeAcls, CreateAcls, DeleteAcls.

#include "protocol/message.h"

namespace spool::kafka {

struct DescribeAclsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeAcls);
  std::int8_t resource_type_filter = 0;
  std::optional<std::string_view> resource_name_filter = std::string_view{};
  std::int8_t pattern_type_filter = 3;  ///< 1: any, 2: match, 3: literal, 4: prefixed
  std::optional<std::string_view> principal_filter = std::string_view{};
  std::optional<std::string_view> host_filter = std::string_view{};
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;

  static void fields(auto& io, auto& m) {
    io("resource_type_filter", m.resource_type_filter);
    io("resource_name_filter", m.resource_name_filter);
    io("pattern_type_filter", m.pattern_type_filter);
    io("principal_filter", m.principal_filter);
    io("host_filter", m.host_filter);
    io("operation", m.operation);
    io("permission_type", m.permission_type);
  }
};

struct DescribeAclsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeAcls);
  struct Acl {
    std::string_view principal;
    std::string_view host;
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;
    static void fields(auto& io, auto& m) {
      io("principal", m.principal);
      io("host", m.host);
      io("operation", m.operation);
      io("permission_type", m.permission_type);
    }
  };
  struct Resource {
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    std::int8_t pattern_type = 3;
    std::vector<Acl> acls;
    static void fields(auto& io, auto& m) {
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
      io("pattern_type", m.pattern_type);
      io("acls", m.acls);
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  std::vector<Resource> resources;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("resources", m.resources);
  }
};

struct CreateAclsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kCreateAcls);
  struct Creation {
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    std::int8_t resource_pattern_type = 3;
    std::string_view principal;
    std::string_view host;
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;
    static void fields(auto& io, auto& m) {
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
      io("resource_pattern_type", m.resource_pattern_type);
      io("principal", m.principal);
      io("host", m.host);
      io("operation", m.operation);
      io("permission_type", m.permission_type);
    }
  };
  std::vector<Creation> creations;

  static void fields(auto& io, auto& m) { io("creations", m.creations); }
};

struct CreateAclsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kCreateAcls);
  struct Result {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("results", m.results);
  }
};

struct DeleteAclsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteAcls);
  struct Filter {
    std::int8_t resource_type_filter = 0;
    std::optional<std::string_view> resource_name_filter = std::string_view{};
    std::int8_t pattern_type_filter = 3;
    std::optional<std::string_view> principal_filter = std::string_view{};
    std::optional<std::string_view> host_filter = std::string_view{};
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;
    static void fields(auto& io, auto& m) {
      io("resource_type_filter", m.resource_type_filter);
      io("resource_name_filter", m.resource_name_filter);
      io("pattern_type_filter", m.pattern_type_filter);
      io("principal_filter", m.principal_filter);
      io("host_filter", m.host_filter);
      io("operation", m.operation);
      io("permission_type", m.permission_type);
    }
  };
  std::vector<Filter> filters;

  static void fields(auto& io, auto& m) { io("filters", m.filters); }
};

struct DeleteAclsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteAcls);
  struct Acl {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    std::int8_t resource_type = 0;
    std::string_view resource_name;
    std::int8_t pattern_type = 3;
    std::string_view principal;
    std::string_view host;
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("resource_type", m.resource_type);
      io("resource_name", m.resource_name);
      io("pattern_type", m.pattern_type);
      io("principal", m.principal);
      io("host", m.host);
      io("operation", m.operation);
      io("permission_type", m.permission_type);
    }
  };
  struct Result {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    std::vector<Acl> matching_acls;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("matching_acls", m.matching_acls);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Result> filter_results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("filter_results", m.filter_results);
  }
};

}  // namespace spool::kafka
