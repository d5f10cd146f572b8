#pragma once
/// Groups of the classic protocol: JoinGroup, SyncGroup, Heartbeat, LeaveGroup.

#include "protocol/message.h"

namespace spool::kafka {

struct JoinGroupRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kJoinGroup);
  struct Protocol {
    std::string_view name;
    Bytes metadata;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("metadata", m.metadata);
    }
  };
  std::string_view group_id;
  std::int32_t session_timeout_ms = 0;
  std::int32_t rebalance_timeout_ms = -1;  ///< -1 (and in version 0): the session timeout
  std::string_view member_id;
  std::optional<std::string_view> group_instance_id;
  std::string_view protocol_type;
  std::vector<Protocol> protocols;
  std::optional<std::string_view> reason;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("session_timeout_ms", m.session_timeout_ms);
    io("rebalance_timeout_ms", m.rebalance_timeout_ms, since(1));
    io("member_id", m.member_id);
    io("group_instance_id", m.group_instance_id, since(5));
    io("protocol_type", m.protocol_type);
    io("protocols", m.protocols);
    io("reason", m.reason, since(8));
  }
};

struct JoinGroupResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kJoinGroup);
  struct Member {
    std::string_view member_id;
    std::optional<std::string_view> group_instance_id;
    Bytes metadata;
    static void fields(auto& io, auto& m) {
      io("member_id", m.member_id);
      io("group_instance_id", m.group_instance_id, since(5));
      io("metadata", m.metadata);
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::int32_t generation_id = -1;
  std::optional<std::string_view> protocol_type;
  std::optional<std::string_view> protocol_name = std::string_view{};
  std::string_view leader;
  bool skip_assignment = false;
  std::string_view member_id;
  std::vector<Member> members;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(2));
    io("error_code", m.error_code);
    io("generation_id", m.generation_id);
    io("protocol_type", m.protocol_type, since(7));
    io("protocol_name", m.protocol_name, null_since(7));
    io("leader", m.leader);
    io("skip_assignment", m.skip_assignment, since(9));
    io("member_id", m.member_id);
    io("members", m.members);
  }
};

struct SyncGroupRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kSyncGroup);
  struct Assignment {
    std::string_view member_id;
    Bytes assignment;
    static void fields(auto& io, auto& m) {
      io("member_id", m.member_id);
      io("assignment", m.assignment);
    }
  };
  std::string_view group_id;
  std::int32_t generation_id = 0;
  std::string_view member_id;
  std::optional<std::string_view> group_instance_id;
  std::optional<std::string_view> protocol_type;
  std::optional<std::string_view> protocol_name;
  std::vector<Assignment> assignments;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("generation_id", m.generation_id);
    io("member_id", m.member_id);
    io("group_instance_id", m.group_instance_id, since(3));
    io("protocol_type", m.protocol_type, since(5));
    io("protocol_name", m.protocol_name, since(5));
    io("assignments", m.assignments);
  }
};

struct SyncGroupResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kSyncGroup);
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> protocol_type;
  std::optional<std::string_view> protocol_name;
  Bytes assignment;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(1));
    io("error_code", m.error_code);
    io("protocol_type", m.protocol_type, since(5));
    io("protocol_name", m.protocol_name, since(5));
    io("assignment", m.assignment);
  }
};

struct HeartbeatRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kHeartbeat);
  std::string_view group_id;
  std::int32_t generation_id = 0;
  std::string_view member_id;
  std::optional<std::string_view> group_instance_id;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("generation_id", m.generation_id);
    io("member_id", m.member_id);
    io("group_instance_id", m.group_instance_id, since(3));
  }
};

struct HeartbeatResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kHeartbeat);
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(1));
    io("error_code", m.error_code);
  }
};

struct LeaveGroupRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kLeaveGroup);
  struct Member {
    std::string_view member_id;
    std::optional<std::string_view> group_instance_id;
    std::optional<std::string_view> reason;
    static void fields(auto& io, auto& m) {
      io("member_id", m.member_id, since(3));
      io("group_instance_id", m.group_instance_id, since(3));
      io("reason", m.reason, since(5));
    }
  };
  std::string_view group_id;
  std::string_view member_id;  ///< until version 2; later any number of members
  std::vector<Member> members;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("member_id", m.member_id, until(2));
    io("members", m.members, since(3));
  }
};

struct LeaveGroupResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kLeaveGroup);
  struct Member {
    std::string_view member_id;
    std::optional<std::string_view> group_instance_id = std::string_view{};
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("member_id", m.member_id, since(3));
      io("group_instance_id", m.group_instance_id, since(3));
      io("error_code", m.error_code, since(3));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<Member> members;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(1));
    io("error_code", m.error_code);
    io("members", m.members, since(3));
  }
};

}  // namespace spool::kafka
