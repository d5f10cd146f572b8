#include "network.h"

#include <cerrno>

#include "net/listener.h"
#include "protocol/frame.h"

namespace spool::sim {
namespace {

constexpr std::int64_t kFailoverMs = 3 * kSecond;
constexpr int kFreePolls = 64;

Unexpected unreachable(int sys_errno) {
  return fail(Error{Errc::kUnreachable, sys_errno, "cannot reach the simulated broker"});
}

}  // namespace

kafka::ApiKey key_of(const std::string& request) {
  return must(kafka::read_request(as_bytes(request))).header.api_key;
}

class Network::Socket final : public client::Stream {
 public:
  Socket(Network& network, int node) : network_(network), world_(network.world_) {
    link_->node = node;
  }

  /// Takes one whole frame. It arrives even if the process dies at its next step.
  Result<void> write(Bytes bytes) override {
    if (!world_.step() || link_->reset) return unreachable(EPIPE);
    polls_ = 0;
    world_.after(0, [&network = network_, link = link_,
                     request = std::string(as_text(bytes.subspan(kafka::kFrameLengthBytes)))] {
      network.carry(*link, request);
    });
    return {};
  }

  Result<void> read(Buffer& to, std::int64_t timeout_ms) override {
    // The slices of one wait count as one step.
    if (std::exchange(waiting_, true) ? world_.dead() : !world_.step())
      return unreachable(ECONNRESET);
    const TimestampMs deadline = world_.now() + timeout_ms;
    world_.pass(0);
    world_.pass(timeout_ms, [&] { return !link_->replies.empty() || link_->reset; });
    if (link_->slow_until > world_.now())
      world_.pass(std::min(link_->slow_until, deadline) - world_.now());
    if (world_.dead() || link_->replies.empty() || link_->slow_until > world_.now())
      return unreachable(link_->reset ? ECONNRESET : ETIMEDOUT);
    waiting_ = false;
    to.append(as_bytes(std::exchange(link_->replies, {})));
    return {};
  }

  /// Time must pass for a command that polls without waiting, or its reply would never come.
  bool readable() override {
    if (++polls_ > kFreePolls) (void)world_.step();
    world_.pass(0);
    return world_.dead() || link_->reset ||
           (!link_->replies.empty() && link_->slow_until <= world_.now());
  }

 private:
  Network& network_;
  World& world_;
  bool waiting_ = false;
  int polls_ = 0;  ///< since the last request
  const std::shared_ptr<Link> link_ = std::make_shared<Link>();
};

Result<std::unique_ptr<client::Stream>> Network::connect(const net::Address& address) {
  const int node = address.port - 1;
  if (world_.step()) world_.pass(0);
  if (world_.dead() || is_down(node)) return unreachable(ECONNREFUSED);
  return std::make_unique<Socket>(*this, node);
}

std::optional<Fault> Network::draw_fault(const std::string& request) {
  using enum kafka::ApiKey;
  const kafka::ApiKey key = key_of(request);
  const bool writes = key == kProduce || key == kInitProducerId || key == kAddPartitionsToTxn ||
                      key == kAddOffsetsToTxn || key == kTxnOffsetCommit;
  // A known limit: a repair that waits for a lost request times out, which aborts its records.
  if (cluster_.coordinator.needs_repair()) return {};
  if (faults_left_ == 0 || !world_.chance(key == kEndTxn ? 50 : writes ? 25 : 4)) return {};
  const Fault fault =
      std::array{Fault::kLose, Fault::kDelay, Fault::kRepeat}[world_.pick<std::size_t>(0, 2)];
  if (!plan_.faults.contains(fault)) return {};
  --faults_left_;
  world_.inject(fault, kafka::api_of(key).name);
  return fault;
}

void Network::carry(Link& link, const std::string& request) {
  using enum Link::State;
  const auto sever = [&](Link::State state) {
    link.state = state;
    link.reset = world_.chance(70);
  };
  if (link.state == kOpen && link.node == frozen_) link.state = kLosingRequests;
  if (link.state == kOpen && is_down(link.node)) sever(kLosingRequests);
  if (const auto held = link.held.lock()) held->requests.push_back(request);
  if (link.state == kLosingRequests) return;
  on_request(request);
  const std::optional<Fault> fault = link.state == kOpen ? draw_fault(request) : std::nullopt;
  if (fault == Fault::kLose) sever(world_.chance(50) ? kLosingRequests : kLosingReplies);
  if (fault == Fault::kDelay && world_.chance(25)) {
    link.slow_until = world_.now() + world_.pick<std::int64_t>(1, 40 * kSecond);
  } else if (fault == Fault::kDelay) {
    sever(kLosingRequests);
    link.held = hold(link.node, request);
  }
  if (link.state == kLosingRequests) return;
  const Cluster::Reply reply = cluster_.answer(link.node, request);
  if (link.state == kOpen) link.replies += reply.frame;
  if (reply.delay_ms > 0)
    link.slow_until = std::max(link.slow_until, world_.now() + reply.delay_ms);
  if (key_of(request) == kafka::ApiKey::kApiVersions) return;
  deliver_due();
  if (fault == Fault::kRepeat) hold(link.node, request);
}

std::shared_ptr<Network::Held> Network::hold(int node, const std::string& request) {
  const int overtakers = world_.pick(1, world_.chance(70) ? 8 : 50);
  return held_.emplace_back(std::make_shared<Held>(Held{node, {request}, overtakers}));
}

void Network::deliver_due() {
  const auto state = [this] {
    const kafka::TxnRecord* const record = cluster_.coordinator.find();
    return record != nullptr ? std::optional(std::pair(record->producer, record->state))
                             : std::nullopt;
  };
  std::erase_if(held_, [&](const std::shared_ptr<Held>& held) {
    if (--held->overtakers > 0) return false;
    for (const std::string& request : held->requests) {
      // It changes nothing at a broker, but tells the simulated coordinator which id to serve.
      if (key_of(request) == kafka::ApiKey::kFindCoordinator) continue;
      world_.trace("a late request arrives");
      const auto before = state();
      (void)cluster_.answer(held->node, request);
      if (key_of(request) != kafka::ApiKey::kEndTxn && state() != before)
        world_.inject(Fault::kFence);
      if (key_of(request) == kafka::ApiKey::kAddPartitionsToTxn && before &&
          before->second == kafka::TxnState::kCompleteCommit &&
          state() == std::pair(before->first, kafka::TxnState::kOngoing))
        cluster_.coordinator.reopened = before->first;
    }
    return true;
  });
}

void Network::begin_outage() {
  const std::int64_t ms = world_.pick<std::int64_t>(1, (world_.chance(80) ? 5 : 400) * kSecond);
  const int only = world_.pick(-1, cluster_.brokers - 1);
  world_.inject(Fault::kOutage, fmt::format("of broker {} for {} ms", only, ms));
  for (int node = 0; node < cluster_.brokers; ++node)
    if (only < 0 || only == node) down_until_[node] = world_.now() + ms;
}

void Network::freeze() {
  if (frozen_ >= 0) return;
  const int node = frozen_ = world_.pick(0, cluster_.brokers - 1);
  world_.inject(Fault::kFreeze, fmt::format("of broker {}", node));
  world_.after(kFailoverMs, [this, node] {
    if (frozen_ != node) return;
    cluster_.fenced = node;
    if (cluster_.coordinator.node() == node) cluster_.coordinator.move();
    for (ClusterTopic* const topic : cluster_.topics())
      for (int partition = 0; partition < topic->size(); ++partition)
        if (topic->at(partition).leader == node) topic->elect(partition);
  });
  world_.after(world_.pick<std::int64_t>(1, 200 * kSecond),
               [this] { frozen_ = cluster_.fenced = -1; });
}

void Network::heal() {
  frozen_ = cluster_.fenced = -1;
  faults_left_ = cluster_.empty_replies = cluster_.throttled_replies = 0;
  down_until_.clear();
  while (!held_.empty())
    deliver_due();
}

}  // namespace spool::sim
