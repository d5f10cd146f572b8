#pragma once
/// Tiered storage in the config table of the cluster metadata, under the node id kTierRecords:
///
///     name                              value
///     #id                               the ID in the store's marker, if one was recorded
///     #store                            OWNER URL
///     TOPIC/TOPIC-ID/PARTITION          the revision line of the partition's manifest
///     TOPIC/TOPIC-ID/PARTITION/BASE     the line of one segment
///
/// The records of a deleted topic stay until its objects are gone.

#include <optional>
#include <string>
#include <vector>

#include "replication/controller/image.h"

namespace spool::cluster {

inline constexpr NodeId kTierRecords = -4;

/// A compare-and-set, which for a partition also requires that the sender still leads it.
struct TierUpdate {
  std::string name;
  std::optional<std::string> expected;  ///< the value of that record
  std::vector<Change::Config> records;
  Uuid topic = {};
  std::int32_t partition = 0;
  NodeId leader = kNobody;  ///< kNobody: the update is not a partition's
  std::int32_t leader_epoch = 0;

  [[nodiscard]] bool applies_to(const Image& image) const {
    const auto at = image.configs().find({kTierRecords, name});
    if (at == image.configs().end() ? expected.has_value() : at->second != expected) return false;
    const PartitionState* const state = image.partition(topic, partition);
    return leader == kNobody ||
           (state != nullptr && state->leader == leader && state->leader_epoch == leader_epoch);
  }
  static void fields(auto& io, auto& m) {
    io(m.name, m.expected, m.records, m.topic, m.partition, m.leader, m.leader_epoch);
  }
};

}  // namespace spool::cluster
