#pragma once
/// Replication throttles (KIP-73): one byte rate per broker and direction, shared by the replicas
/// that their topic lists as throttled and that are not in the ISR.

#include <cstdint>
#include <mutex>
#include <string_view>

#include "broker/config/settings.h"
#include "broker/metadata/topics.h"

namespace spool::broker {

/// Whether a valid `*.replication.throttled.replicas` value covers the replica.
[[nodiscard]] bool lists_replica(std::string_view list, std::int32_t partition, NodeId node);

/// A token bucket that holds one second at the configured rate. Thread-safe.
class ReplicationThrottle {
 public:
  struct Side {
    std::string_view rate;      ///< the broker config
    std::string_view replicas;  ///< the topic config
  };
  static constexpr Side kLeader{"leader.replication.throttled.rate",
                                "leader.replication.throttled.replicas"};
  static constexpr Side kFollower{"follower.replication.throttled.rate",
                                  "follower.replication.throttled.replicas"};

  ReplicationThrottle(Side side, const Settings& settings, const Topics& topics, NodeId me)
      : side_(side), settings_(settings), topics_(topics), me_(me) {}

  [[nodiscard]] NodeId node() const { return me_; }
  /// Whether a rate is set. Checked once per fetch, so that applies() usually is not called.
  [[nodiscard]] bool enabled() const;
  [[nodiscard]] bool applies(const ReplicaAsk& ask, NodeId follower) const;
  /// The bytes that may be transferred now.
  [[nodiscard]] std::int64_t available(std::int64_t now_ms);
  /// May exceed available(), because batches are not split; later fetches wait for the excess.
  void record(std::int64_t bytes);

 private:
  const Side side_;
  const Settings& settings_;
  const Topics& topics_;
  const NodeId me_;
  std::mutex mutex_;  ///< guards all below
  double tokens_ = 0;
  std::int64_t refilled_ms_ = 0;
};

}  // namespace spool::broker
