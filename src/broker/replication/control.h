#pragma once
/// The controller with what it lacks: a thread that does nothing else, a clock, the quorum and the
/// other nodes. Where this node leads the quorum it decides for all; everywhere it registers the
/// node, says that it is alive, and takes to the controller what others here ask for.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "broker/replication/control_messages.h"
#include "net/loop.h"
#include "replication/controller/config_records.h"
#include "replication/controller/pack.h"
#include "replication/peer/channel.h"
#include "replication/quorum/quorum.h"

namespace spool::broker {

using cluster::NodeId;

class Control {
 public:
  struct Hooks {
    std::function<std::shared_ptr<const cluster::Image>()> image;  ///< the newest; any thread
    /// This node is another one from now on to the rest; -1: it has to register again.
    std::function<void(std::int64_t life)> lives;
    /// False: others may think that this node is dead, and have taken over what it leads.
    std::function<void(bool sure)> sure;
    /// The controller was at image `version` when it extended this node's session to `until_ms`.
    std::function<void(std::int64_t version, std::int64_t until_ms)> session;
    /// The process of a node is gone; from any thread, at once.
    std::function<void(NodeId node)> gone;
    std::function<void(const std::string&)> log;
    std::function<void(const std::string&)> warn;
    std::function<std::int64_t()> clock;  ///< milliseconds since 1970
    /// The disk does not answer. The node falls silent, so that others take over what it leads.
    std::function<bool()> stalled;
    /// The node runs on a copy of its directory, and the controller does not know that yet.
    std::function<bool()> restored;
  };
  struct Options {
    cluster::ControllerConfig controller;
    cluster::Node node;  ///< how this node registers
    std::vector<cluster::Endpoint> endpoints;
    /// How long the quorum's leader was silent at least when another one is elected, unless its
    /// process is gone; one that hears nobody resigns after twice that at most.
    std::int64_t election_ms = 500;
    std::int64_t session_ms = 3000;  ///< of this node
  };

  Control(Options options, peer::Channel& channel, Hooks hooks);
  ~Control() { stop(); }

  /// The quorum's thread tells who leads.
  void on_leadership(const quorum::Leadership& leadership);
  void begin(quorum::Quorum& quorum);
  void stop();

  /// Asks the controller, wherever it is, again and again for `for_ms`; once where `again` is not
  /// wanted. `done` is called once, in the control's thread: with `decided` false nobody decided in
  /// time, or it is not known what.
  using Done = std::function<void(const ControlTold& told)>;
  template <class T>
  void ask(ControlOp op, const T& body, std::int64_t for_ms, bool again, Done done) {
    ask(ControlAsk{op, cluster::pack(body)}, for_ms, again, std::move(done));
  }
  void ask(ControlAsk ask, std::int64_t for_ms, bool again, Done done);

  /// The image is newer: a node that waited for that says so at once.
  void learned();
  /// Hands over all that this node leads; `done` when it leads nothing, or after `for_ms`.
  void leave(std::int64_t for_ms, std::function<void()> done);
  /// The node has to begin anew, as if it had been restarted.
  void register_again();

  [[nodiscard]] net::Loop& loop() { return loop_; }
  [[nodiscard]] NodeId controller() const { return leader_; }

 private:
  void follow_leader(const quorum::Leadership& now);
  void tick();
  void beat();
  void register_now();
  void advertise_version();
  void think();
  void decide(const ControlAsk& ask, std::function<void(ControlTold)> reply);
  void agree(cluster::Decision decision, ControlTold told, std::function<void(ControlTold)> reply);
  [[nodiscard]] cluster::Decision run(const ControlAsk& ask, ControlTold& told);
  void decide_isr_changes();
  [[nodiscard]] std::int64_t session_ms() const;
  void compare_clocks(std::int64_t controller_ms, std::int64_t round_trip_ms);
  void heard(std::int64_t sent_ms, std::int64_t version);

  const Options options_;
  peer::Channel& channel_;
  const Hooks hooks_;
  quorum::Quorum* quorum_ = nullptr;
  std::atomic<NodeId> leader_{cluster::kNobody};
  net::Loop loop_;
  std::thread thread_;

  // In the loop's thread.
  quorum::Leadership leadership_;
  std::optional<cluster::Controller> controller_;
  std::size_t proposed_ = 0;                  ///< and neither agreed on nor lost
  std::map<NodeId, std::int64_t> gone_;       ///< with the lives that ended
  std::map<NodeId, std::int64_t> silent_ms_;  ///< since when those were that led the quorum
  std::vector<cluster::IsrAsk> isr_asks_;     ///< wait to be decided together
  std::vector<std::function<void(ControlTold)>> isr_replies_;
  std::int64_t life_ = -1;
  bool registering_ = false;
  bool advertising_ = false;
  std::int64_t advertised_ = 0;  ///< version of the image that has the last advertisement
  bool beating_ = false;
  std::uint64_t beat_ = 0;    ///< the last one's number
  std::int64_t beat_ms_ = 0;  ///< when the last one was sent
  std::int64_t sure_until_ms_ = 0;
  bool sure_ = false;
  bool clock_skewed_ = false;
  bool leaving_ = false;
  std::int64_t leave_until_ms_ = 0;
  std::function<void()> left_;
};

}  // namespace spool::broker
