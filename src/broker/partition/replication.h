#pragma once
/// What a partition knows of its replicas on other nodes. A follower takes batches from its leader
/// as they stand; the leader tells clients what is on the disks of all in sync. With it come what
/// followers and leaders say to each other.
///
/// The high watermark is also on disk (cluster_logs.cc). What is there says two things: clients may
/// see all below it, whoever is in sync when the node comes back; and a log that ends before it
/// lacks something. So it is never ahead of what all in sync had, and is not forgotten while
/// something is missing:
///
/// 1. It rises with the leader's high watermark, a second later at most, also where the log here is
///    not so far yet.
/// 2. It goes down only where this node leads or is in sync, and so has all that there is.
/// 3. It is in the directory's own file, since the partition's folder may be what was lost.
/// 4. Only a checksummed one can say that a log lacks something. Any other is capped at the log
/// end.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "log/appender.h"
#include "protocol/errors.h"
#include "replication/controller/controller.h"
#include "replication/controller/lineage.h"

namespace spool::broker {

using cluster::NodeId;

/// The longest batch that a partition of a cluster takes: it and the rest of an answer fit into one
/// message between nodes.
inline constexpr std::int64_t kReplicaBatchBytesMax = std::int64_t{100} << 20;
/// Of records in an answer, but for a batch that is longer.
inline constexpr std::int64_t kReplicaAnswerBytesMax = std::int64_t{16} << 20;

struct Watermark {
  Offset offset{0};
  bool verified = true;
  bool operator==(const Watermark&) const = default;
};

/// What a follower asks of one partition.
struct ReplicaAsk {
  Uuid topic;
  std::int32_t number = 0;
  std::int32_t leader_epoch = 0;
  Offset offset;  ///< its log ends here, and all below is on its disk
  Epoch last;     ///< epoch of the record before
  Offset high;    ///< the high watermark that it knows
  Offset start;   ///< its log starts here; negative while it is not trusted, see resync.h
  /// Not sent. The follower is in sync and knows the final high watermark.
  bool idle = false;
  static void fields(auto& io, auto& m) {
    io(m.topic, m.number, m.leader_epoch, m.offset, m.last, m.high, m.start);
  }
};

struct ReplicaFetch {
  std::int64_t life = -1;  ///< of the node that asks
  std::int32_t wait_ms = 0;
  std::int64_t bytes_max = 0;  ///< of records; the first batch comes whole
  std::vector<ReplicaAsk> parts;
  static void fields(auto& io, auto& m) { io(m.life, m.wait_ms, m.bytes_max, m.parts); }
};

/// What a leader tells of one partition.
struct ReplicaNews {
  Uuid topic;
  std::int32_t number = 0;
  Offset asked;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  Offset high{0};
  /// With an error or `diverging`, where the leader's local log starts, so that a new replica
  /// copies no offloaded records.
  Offset log_start{0};
  std::optional<cluster::EpochEnd> diverging;  ///< instead of records: cut the log first
  std::string records;                         ///< whole batches, and perhaps a part of one
  static void fields(auto& io, auto& m) {
    io(m.topic, m.number, m.asked, m.error, m.high, m.log_start, m.diverging, m.records);
  }
};

/// Only partitions where there is something to tell.
struct ReplicaFetched {
  std::vector<ReplicaNews> parts;
  static void fields(auto& io, auto& m) { io(m.parts); }
};

}  // namespace spool::broker
