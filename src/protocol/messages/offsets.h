#pragma once
/// A group's offsets: OffsetCommit, OffsetFetch, OffsetDelete.

#include "protocol/message.h"

namespace spool::kafka {

struct OffsetCommitRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetCommit);
  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t committed_offset = 0;
    std::int32_t committed_leader_epoch = -1;
    std::optional<std::string_view> committed_metadata = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("committed_offset", m.committed_offset);
      io("committed_leader_epoch", m.committed_leader_epoch, since(6));
      io("committed_metadata", m.committed_metadata);
    }
  };
  struct Topic {
    Uuid topic_id;
    std::string_view name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(10));
      io("name", m.name, until(9));
      io("partitions", m.partitions);
    }
  };
  std::string_view group_id;
  std::int32_t generation_id_or_member_epoch = -1;
  std::string_view member_id;
  std::optional<std::string_view> group_instance_id;
  std::int64_t retention_time_ms = -1;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("generation_id_or_member_epoch", m.generation_id_or_member_epoch);
    io("member_id", m.member_id);
    io("group_instance_id", m.group_instance_id, since(7));
    io("retention_time_ms", m.retention_time_ms, until(4));
    io("topics", m.topics);
  }
};

struct OffsetCommitResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetCommit);
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
    }
  };
  struct Topic {
    Uuid topic_id;
    std::string_view name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(10));
      io("name", m.name, until(9));
      io("partitions", m.partitions);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(3));
    io("topics", m.topics);
  }
};

struct OffsetFetchRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetFetch);
  struct Topic {
    std::string_view name;
    std::vector<std::int32_t> partition_indexes;
    static void fields(auto& io, auto& m) {
      io("name", m.name, until(7));
      io("partition_indexes", m.partition_indexes, until(7));
    }
  };
  struct GroupTopic {
    Uuid topic_id;
    std::string_view name;
    std::vector<std::int32_t> partition_indexes;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(10));
      io("name", m.name, since(8).until(9));
      io("partition_indexes", m.partition_indexes, since(8));
    }
  };
  struct Group {
    std::string_view group_id;
    std::optional<std::string_view> member_id;
    std::int32_t member_epoch = -1;
    std::optional<std::vector<GroupTopic>> topics = std::vector<GroupTopic>{};  ///< null: all
    static void fields(auto& io, auto& m) {
      io("group_id", m.group_id, since(8));
      io("member_id", m.member_id, since(9));
      io("member_epoch", m.member_epoch, since(9));
      io("topics", m.topics, since(8));
    }
  };
  std::string_view group_id;  ///< this and topics: until version 7; later any number of groups
  std::optional<std::vector<Topic>> topics = std::vector<Topic>{};  ///< null: all
  std::vector<Group> groups;
  bool require_stable = false;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id, until(7));
    io("topics", m.topics, until(7).null_since(2));
    io("groups", m.groups, since(8));
    io("require_stable", m.require_stable, since(7));
  }
};

struct OffsetFetchResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetFetch);
  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t committed_offset = 0;  ///< -1: none is committed
    std::int32_t committed_leader_epoch = -1;
    std::optional<std::string_view> metadata = std::string_view{};
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("committed_offset", m.committed_offset);
      io("committed_leader_epoch", m.committed_leader_epoch, since(5));
      io("metadata", m.metadata);
      io("error_code", m.error_code);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("name", m.name, until(7));
      io("partitions", m.partitions, until(7));
    }
  };
  struct GroupTopic {
    Uuid topic_id;
    std::string_view name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic_id", m.topic_id, since(10));
      io("name", m.name, since(8).until(9));
      io("partitions", m.partitions, since(8));
    }
  };
  struct Group {
    std::string_view group_id;
    std::vector<GroupTopic> topics;
    ErrorCode error_code = ErrorCode::kNone;
    static void fields(auto& io, auto& m) {
      io("group_id", m.group_id, since(8));
      io("topics", m.topics, since(8));
      io("error_code", m.error_code, since(8));
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;  ///< this and error_code: until version 7
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<Group> groups;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(3));
    io("topics", m.topics, until(7));
    io("error_code", m.error_code, since(2).until(7));
    io("groups", m.groups, since(8));
  }
};

struct OffsetDeleteRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetDelete);
  struct Partition {
    std::int32_t partition_index = 0;
    static void fields(auto& io, auto& m) { io("partition_index", m.partition_index); }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("partitions", m.partitions);
    }
  };
  std::string_view group_id;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("group_id", m.group_id);
    io("topics", m.topics);
  }
};

struct OffsetDeleteResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetDelete);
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
  ErrorCode error_code = ErrorCode::kNone;
  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("error_code", m.error_code);
    io("throttle_time_ms", m.throttle_time_ms);
    io("topics", m.topics);
  }
};

}  // namespace spool::kafka
