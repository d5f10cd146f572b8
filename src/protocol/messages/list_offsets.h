#pragma once
/// ListOffsets: the offset of a time, or of an end. OffsetForLeaderEpoch: where an epoch ends.

#include "protocol/message.h"

namespace spool::kafka {

/// Timestamps that mean a place.
inline constexpr std::int64_t kLatestTimestamp = -1;
inline constexpr std::int64_t kEarliestTimestamp = -2;
inline constexpr std::int64_t kMaxTimestamp = -3;            ///< of the newest record, since 7
inline constexpr std::int64_t kEarliestLocalTimestamp = -4;  ///< not tiered, since 8
inline constexpr std::int64_t kLatestTieredTimestamp = -5;   ///< since 9
inline constexpr std::int64_t kEarliestPendingUpload = -6;   ///< since 11

struct ListOffsetsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kListOffsets);
  struct Partition {
    std::int32_t partition_index = 0;
    std::int32_t current_leader_epoch = -1;
    std::int64_t timestamp = 0;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("current_leader_epoch", m.current_leader_epoch, since(4));
      io("timestamp", m.timestamp);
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
  std::int32_t replica_id = 0;
  std::int8_t isolation_level = 0;
  std::vector<Topic> topics;
  std::int32_t timeout_ms = 0;

  static void fields(auto& io, auto& m) {
    io("replica_id", m.replica_id);
    io("isolation_level", m.isolation_level, since(2));
    io("topics", m.topics);
    io("timeout_ms", m.timeout_ms, since(10));
  }
};

struct ListOffsetsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kListOffsets);
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::int64_t timestamp = -1;
    std::int64_t offset = -1;
    std::int32_t leader_epoch = -1;
    static void fields(auto& io, auto& m) {
      io("partition_index", m.partition_index);
      io("error_code", m.error_code);
      io("timestamp", m.timestamp);
      io("offset", m.offset);
      io("leader_epoch", m.leader_epoch, since(4));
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
    io("throttle_time_ms", m.throttle_time_ms, since(2));
    io("topics", m.topics);
  }
};

struct OffsetForLeaderEpochRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetForLeaderEpoch);
  struct Partition {
    std::int32_t partition = 0;
    std::int32_t current_leader_epoch = -1;
    std::int32_t leader_epoch = 0;
    static void fields(auto& io, auto& m) {
      io("partition", m.partition);
      io("current_leader_epoch", m.current_leader_epoch);
      io("leader_epoch", m.leader_epoch);
    }
  };
  struct Topic {
    std::string_view topic;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
      io("partitions", m.partitions);
    }
  };
  std::int32_t replica_id = -2;  ///< -2: an ordinary consumer
  std::vector<Topic> topics;

  static void fields(auto& io, auto& m) {
    io("replica_id", m.replica_id, since(3));
    io("topics", m.topics);
  }
};

struct OffsetForLeaderEpochResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kOffsetForLeaderEpoch);
  struct Partition {
    ErrorCode error_code = ErrorCode::kNone;
    std::int32_t partition = 0;
    std::int32_t leader_epoch = -1;
    std::int64_t end_offset = -1;
    static void fields(auto& io, auto& m) {
      io("error_code", m.error_code);
      io("partition", m.partition);
      io("leader_epoch", m.leader_epoch);
      io("end_offset", m.end_offset);
    }
  };
  struct Topic {
    std::string_view topic;
    std::vector<Partition> partitions;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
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
