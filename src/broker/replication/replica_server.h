#pragma once
/// Answers followers of the partitions that this node leads: at once where there is something new,
/// else when there is.

#include <functional>
#include <string>

#include "broker/metadata/topics.h"
#include "broker/partition/replication.h"
#include "broker/replication/replication_throttle.h"
#include "net/loop.h"
#include "net/workers.h"
#include "replication/peer/channel.h"

namespace spool::broker {

/// Thread-safe.
class ReplicaServer {
 public:
  /// Who waits long enough is answered by a timer of `loop`. `fetched` hears of each partition of
  /// which a follower has told how far it is.
  ReplicaServer(Topics& topics, net::Workers& workers, net::Loop& loop,
                ReplicationThrottle& throttle,
                std::function<void(const std::shared_ptr<Partition>&)> fetched,
                std::function<void(const std::string&)> log)
      : topics_(topics),
        workers_(workers),
        loop_(loop),
        throttle_(throttle),
        fetched_(std::move(fetched)),
        log_(std::move(log)) {}

  void serve(NodeId from, const std::string& request, peer::Channel::Reply reply);

 private:
  class Waiting;
  Topics& topics_;
  net::Workers& workers_;
  net::Loop& loop_;
  ReplicationThrottle& throttle_;
  const std::function<void(const std::shared_ptr<Partition>&)> fetched_;
  const std::function<void(const std::string&)> log_;
};

}  // namespace spool::broker
