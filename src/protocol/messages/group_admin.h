#pragma once
/// Looking at groups and dropping them: DescribeGroups, ListGroups, DeleteGroups.

#include "protocol/message.h"

namespace spool::kafka {

struct DescribeGroupsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeGroups);
  std::vector<std::string_view> groups;
  bool include_authorized_operations = false;

  static void fields(auto& io, auto& m) {
    io("groups", m.groups);
    io("include_authorized_operations", m.include_authorized_operations, since(3));
  }
};

struct DescribeGroupsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeGroups);
  struct Member {
    std::string_view member_id;
    std::optional<std::string_view> group_instance_id;
    std::string_view client_id;
    std::string_view client_host;
    Bytes member_metadata;
    Bytes member_assignment;
    static void fields(auto& io, auto& m) {
      io("member_id", m.member_id);
      io("group_instance_id", m.group_instance_id, since(4));
      io("client_id", m.client_id);
      io("client_host", m.client_host);
      io("member_metadata", m.member_metadata);
      io("member_assignment", m.member_assignment);
    }
  };
  struct Group {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message;
    std::string_view group_id;
    std::string_view group_state;
    std::string_view protocol_type;
    std::string_view protocol_data;
    std::vector<Member> members;
    std::int32_t authorized_operations = kOperationsUnknown;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message, since(6));
      io("group_id", m.group_id);
      io("group_state", m.group_state);
      io("protocol_type", m.protocol_type);
      io("protocol_data", m.protocol_data);
      io("members", m.members);
      io("authorized_operations", m.authorized_operations, since(3));
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Group> groups;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(1));
    io("groups", m.groups);
  }
};

struct ListGroupsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kListGroups);
  std::vector<std::string_view> states_filter;  ///< empty: all
  std::vector<std::string_view> types_filter;   ///< empty: all

  static void fields(auto& io, auto& m) {
    io("states_filter", m.states_filter, since(4));
    io("types_filter", m.types_filter, since(5));
  }
};

struct ListGroupsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kListGroups);
  struct Group {
    std::string_view group_id;
    std::string_view protocol_type;
    std::string_view group_state;
    std::string_view group_type;
    static void fields(auto& io, auto& m) {
      io("group_id", m.group_id);
      io("protocol_type", m.protocol_type);
      io("group_state", m.group_state, since(4));
      io("group_type", m.group_type, since(5));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<Group> groups;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(1));
    io("error_code", m.error_code);
    io("groups", m.groups);
  }
};

struct DeleteGroupsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteGroups);
  std::vector<std::string_view> groups_names;

  static void fields(auto& io, auto& m) { io("groups_names", m.groups_names); }
};

struct DeleteGroupsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDeleteGroups);
  struct Result {
    std::string_view group_id;
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("group_id", m.group_id);
      io("error_code", m.error_code);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("results", m.results);
  }
};

}  // namespace spool::kafka
