#pragma once
/// Groups of the newer protocols, shared out by the broker: ConsumerGroupHeartbeat and
/// ConsumerGroupDescribe (KIP-848), ShareGroupHeartbeat (KIP-932).

#include "protocol/message.h"

namespace spool::kafka {

struct ConsumerGroupHeartbeatRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kConsumerGroupHeartbeat);
  struct TopicPartitions {
    Uuid topic_id;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id);
      io("partitions", m.partitions);
    }
  };
  std::string_view group_id;
  std::string_view member_id;
  std::int32_t member_epoch = 0;  ///< 0: joins, -1: leaves, -2: leaves but keeps its instance id
  std::optional<std::string_view> instance_id;
  std::optional<std::string_view> rack_id;
  std::int32_t rebalance_timeout_ms = -1;
  /// This and what follows: null when it is as it was.
  std::optional<std::vector<std::string_view>> subscribed_topic_names;
  std::optional<std::string_view> subscribed_topic_regex;
  std::optional<std::string_view> server_assignor;
  std::optional<std::vector<TopicPartitions>> topic_partitions;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("member_id", m.member_id);
    io("member_epoch", m.member_epoch);
    io("instance_id", m.instance_id);
    io("rack_id", m.rack_id);
    io("rebalance_timeout_ms", m.rebalance_timeout_ms);
    io("subscribed_topic_names", m.subscribed_topic_names);
    io("subscribed_topic_regex", m.subscribed_topic_regex, since(1));
    io("server_assignor", m.server_assignor);
    io("topic_partitions", m.topic_partitions);
  }
};

struct ConsumerGroupHeartbeatResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kConsumerGroupHeartbeat);
  using TopicPartitions = ConsumerGroupHeartbeatRequest::TopicPartitions;
  struct Assignment {
    std::vector<TopicPartitions> topic_partitions;
    static void fields(auto& io, auto& m) { io("topic_partitions", m.topic_partitions); }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message;
  std::optional<std::string_view> member_id;
  std::int32_t member_epoch = 0;
  std::int32_t heartbeat_interval_ms = 0;
  std::optional<Assignment> assignment;  ///< null when it is as it was

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("member_id", m.member_id);
    io("member_epoch", m.member_epoch);
    io("heartbeat_interval_ms", m.heartbeat_interval_ms);
    io("assignment", m.assignment);
  }
};

struct ConsumerGroupDescribeRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kConsumerGroupDescribe);
  std::vector<std::string_view> group_ids;
  bool include_authorized_operations = false;

  static void fields(auto& io, auto& m) {
    io("group_ids", m.group_ids);
    io("include_authorized_operations", m.include_authorized_operations);
  }
};

struct ConsumerGroupDescribeResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kConsumerGroupDescribe);
  struct TopicPartitions {
    Uuid topic_id;
    std::string_view topic_name;
    std::vector<std::int32_t> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id);
      io("topic_name", m.topic_name);
      io("partitions", m.partitions);
    }
  };
  struct Assignment {
    std::vector<TopicPartitions> topic_partitions;
    static void fields(auto& io, auto& m) { io("topic_partitions", m.topic_partitions); }
  };
  struct Member {
    std::string_view member_id;
    std::optional<std::string_view> instance_id;
    std::optional<std::string_view> rack_id;
    std::int32_t member_epoch = 0;
    std::string_view client_id;
    std::string_view client_host;
    std::vector<std::string_view> subscribed_topic_names;
    std::optional<std::string_view> subscribed_topic_regex;
    Assignment assignment;
    Assignment target_assignment;
    std::int8_t member_type = -1;  ///< 0: classic, 1: of this protocol
    static void fields(auto& io, auto& m) {
      io("member_id", m.member_id);
      io("instance_id", m.instance_id);
      io("rack_id", m.rack_id);
      io("member_epoch", m.member_epoch);
      io("client_id", m.client_id);
      io("client_host", m.client_host);
      io("subscribed_topic_names", m.subscribed_topic_names);
      io("subscribed_topic_regex", m.subscribed_topic_regex);
      io("assignment", m.assignment);
      io("target_assignment", m.target_assignment);
      io("member_type", m.member_type, since(1));
    }
  };
  struct Group {
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message;
    std::string_view group_id;
    std::string_view group_state;
    std::int32_t group_epoch = 0;
    std::int32_t assignment_epoch = 0;
    std::string_view assignor_name;
    std::vector<Member> members;
    std::int32_t authorized_operations = kOperationsUnknown;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("group_id", m.group_id);
      io("group_state", m.group_state);
      io("group_epoch", m.group_epoch);
      io("assignment_epoch", m.assignment_epoch);
      io("assignor_name", m.assignor_name);
      io("members", m.members);
      io("authorized_operations", m.authorized_operations);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Group> groups;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("groups", m.groups);
  }
};

struct ShareGroupHeartbeatRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kShareGroupHeartbeat);
  std::string_view group_id;
  std::string_view member_id;
  std::int32_t member_epoch = 0;  ///< 0: joins, -1: leaves
  std::optional<std::string_view> rack_id;
  std::optional<std::vector<std::string_view>> subscribed_topic_names;  ///< null: as it was

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("member_id", m.member_id);
    io("member_epoch", m.member_epoch);
    io("rack_id", m.rack_id);
    io("subscribed_topic_names", m.subscribed_topic_names);
  }
};

struct ShareGroupHeartbeatResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kShareGroupHeartbeat);
  using Assignment = ConsumerGroupHeartbeatResponse::Assignment;
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message;
  std::optional<std::string_view> member_id;
  std::int32_t member_epoch = 0;
  std::int32_t heartbeat_interval_ms = 0;
  std::optional<Assignment> assignment;  ///< null when it is as it was

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("member_id", m.member_id);
    io("member_epoch", m.member_epoch);
    io("heartbeat_interval_ms", m.heartbeat_interval_ms);
    io("assignment", m.assignment);
  }
};

}  // namespace spool::kafka
