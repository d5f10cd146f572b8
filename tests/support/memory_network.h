#pragma once
/// Several nodes in one process: their channels hand each other messages in memory, in one thread.

#include <array>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "net/loop.h"
#include "replication/peer/channel.h"

namespace spool::test {

/// Thread-safe. Channels must be gone before it.
class MemoryNetwork {
 public:
  MemoryNetwork() : thread_([this] { loop_.run(); }) {}
  ~MemoryNetwork() {
    loop_.stop();
    thread_.join();
  }

  [[nodiscard]] std::unique_ptr<peer::Channel> join(peer::NodeId node) {
    return std::make_unique<Node>(*this, node);
  }
  /// Messages between the two are lost from now on, or arrive again.
  void cut(peer::NodeId a, peer::NodeId b, bool lost = true) {
    const std::lock_guard guard(mutex_);
    if (lost) {
      cuts_.insert(std::minmax(a, b));
    } else {
      cuts_.erase(std::minmax(a, b));
    }
  }

 private:
  using NodeId = peer::NodeId;
  using Kind = peer::Kind;

  class Node final : public peer::Channel {
   public:
    Node(MemoryNetwork& network, NodeId self) : network_(network), self_(self) {
      const std::lock_guard guard(network_.mutex_);
      network_.nodes_[self] = this;
    }
    /// Who still has a connection to it hears that it is gone.
    ~Node() override {
      const std::lock_guard guard(network_.mutex_);
      network_.nodes_.erase(self_);
      for (const auto& entry : network_.nodes_)
        network_.loop_.post([&network = network_, to = entry.first, gone = self_] {
          const std::lock_guard locked(network.mutex_);
          const auto node = network.nodes_.find(to);
          if (node == network.nodes_.end() || network.is_cut(to, gone)) return;
          for (const auto& call : node->second->gone_)
            if (call) call(gone);
        });
    }
    void serve(Kind kind, Handler handler) override {
      const std::lock_guard guard(network_.mutex_);
      handlers_.at(static_cast<std::size_t>(kind)) = std::move(handler);
    }
    void call(NodeId to, Kind kind, std::string request, std::int64_t timeout_ms,
              Done done) override {
      const auto once = std::make_shared<Done>(std::move(done));
      const auto finish = [once](Result<std::string> answer) {
        if (const Done call = std::exchange(*once, nullptr)) call(std::move(answer));
      };
      network_.loop_.post([this, to, kind, timeout_ms, finish, request = std::move(request)] {
        network_.loop_.after(timeout_ms,
                             [finish] { finish(fail(Errc::kTimeout, "no answer in time")); });
        if (!network_.deliver(self_, to, kind, request, [this, to, finish](std::string answer) {
              network_.loop_.post([this, to, finish, answer = std::move(answer)] {
                const std::lock_guard guard(network_.mutex_);
                if (!network_.is_cut(to, self_)) finish(answer);
              });
            }))
          finish(fail(Errc::kUnreachable, "no such node"));
      });
    }
    void send(NodeId to, Kind kind, std::string message) override {
      network_.loop_.post([&network = network_, from = self_, to, kind, m = std::move(message)] {
        (void)network.deliver(from, to, kind, m, [](const std::string&) {});
      });
    }
    void on_gone(std::function<void(NodeId)> gone, Kind whose) override {
      const std::lock_guard guard(network_.mutex_);
      gone_.at(static_cast<std::size_t>(whose)) = std::move(gone);
    }
    void set_peer(NodeId /*node*/, const net::Address& /*address*/) override {}
    void set_cluster_id(const std::string& /*id*/) override {}
    [[nodiscard]] NodeId self() const override { return self_; }

   private:
    friend class MemoryNetwork;
    MemoryNetwork& network_;
    const NodeId self_;
    std::array<Handler, peer::kKinds> handlers_;
    std::array<std::function<void(NodeId)>, peer::kKinds> gone_;
  };

  [[nodiscard]] bool is_cut(NodeId a, NodeId b) const { return cuts_.contains(std::minmax(a, b)); }
  /// False when nobody is there who would answer.
  [[nodiscard]] bool deliver(NodeId from, NodeId to, Kind kind, const std::string& message,
                             peer::Channel::Reply reply) {
    const std::lock_guard guard(mutex_);
    if (is_cut(from, to)) return true;
    const auto node = nodes_.find(to);
    if (node == nodes_.end()) return false;
    const auto handler = node->second->handlers_.at(static_cast<std::size_t>(kind));
    if (!handler) return false;
    handler(from, message, std::move(reply));
    return true;
  }

  net::Loop loop_;
  std::recursive_mutex mutex_;  ///< guards all below; held while a handler runs
  std::map<NodeId, Node*> nodes_;
  std::set<std::pair<NodeId, NodeId>> cuts_;
  std::thread thread_;
};

}  // namespace spool::test
