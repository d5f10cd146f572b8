#pragma once
/// How a server is one of several.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "net/listener.h"
#include "replication/peer/channel.h"
#include "replication/quorum/quorum.h"

namespace spool::broker {

struct ClusterOptions {
  /// This node too. One with the id peer::kAnybody is of a cluster that runs, and is asked who it
  /// is.
  std::vector<quorum::Member> peers;
  std::optional<net::Address> listen;  ///< for the other nodes; else as `peers` says
  std::optional<peer::Certificates> certificates;
  bool plaintext = false;
  std::string rack;
  /// The cluster that the directory belonged to is lost: begins another one with what is here.
  bool new_cluster = false;
  /// Called when this node can never take part, with the reason.
  std::function<void(const Error&)> refused;
  /// Of topics that are made without saying one; 0: as many as there are nodes, 3 at most.
  std::int32_t replication_factor = 0;
  /// A follower that is behind for so long leaves the ISR.
  std::int64_t lag_ms = 4000;
  /// The others take over from this node when it has been silent for so long.
  std::int64_t session_ms = 3000;
};

}  // namespace spool::broker
