#pragma once
/// Connections to the simulated cluster. Like TCP, each keeps its order, so that a request that is
/// lost or delayed takes the later ones with it.

#include <list>

#include "client/transport.h"
#include "cluster.h"
#include "member.h"

namespace spool::sim {

[[nodiscard]] kafka::ApiKey key_of(const std::string& request);

class Network final : public client::Transport, public remote::MembershipSource {
 public:
  Network(World& world, const Plan& plan, Cluster& cluster)
      : world_(world), plan_(plan), cluster_(cluster) {}

  Result<std::unique_ptr<client::Stream>> connect(const net::Address& address) override;
  std::unique_ptr<remote::GroupMembership> membership(const std::string& group) override {
    return make_member(world_, cluster_.group.value(), group);
  }

  /// Up to `count` of the next requests meet a fault.
  void disturb(int count) { faults_left_ = count; }
  /// One broker, or all, cannot be reached for a while.
  void begin_outage();
  /// One broker is silent for minutes. After the cluster's failover time others lead its
  /// partitions.
  void freeze();
  /// Ends all faults, and delivers the requests that are still held.
  void heal();

  /// Called before a broker handles a request.
  std::function<void(const std::string& request)> on_request = [](const std::string&) {};

 private:
  class Socket;
  /// Requests that reach their broker after others have overtaken them.
  struct Held {
    int node = 0;
    std::vector<std::string> requests;
    int overtakers = 0;
  };
  struct Link {
    enum class State : std::uint8_t { kOpen, kLosingReplies, kLosingRequests };
    int node = 0;
    State state = State::kOpen;
    bool reset = false;  ///< otherwise a broken link is silent
    std::weak_ptr<Held> held;
    std::string replies;
    TimestampMs slow_until;
  };

  void carry(Link& link, const std::string& request);
  [[nodiscard]] std::optional<Fault> draw_fault(const std::string& request);
  std::shared_ptr<Held> hold(int node, const std::string& request);
  void deliver_due();
  [[nodiscard]] bool is_down(int node) { return world_.now() < down_until_[node]; }

  World& world_;
  const Plan& plan_;
  Cluster& cluster_;
  int faults_left_ = 0;
  int frozen_ = -1;
  std::map<int, TimestampMs> down_until_;
  std::list<std::shared_ptr<Held>> held_;
};

}  // namespace spool::sim
