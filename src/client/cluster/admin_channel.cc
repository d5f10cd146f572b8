#include "client/cluster/admin_channel.h"

#include <iterator>
#include <string>

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "kafka/messages/metadata.h"

namespace spool::remote {
namespace {

constexpr std::int64_t kChannelRetryMs = 100;
/// Few, because a broker also disconnects a client that has not logged in.
constexpr int kUnansweredAttemptsMax = 5;

}  // namespace

Result<AdminChannel> AdminChannel::to_cluster(const ClientOptions& options,
                                              std::optional<std::int64_t> timeout_ms) {
  TRY_ASSIGN(auto connecting, own_connections(options, "this request is sent"));
  connecting.timeout_ms = timeout_ms.value_or(connecting.timeout_ms);
  AdminChannel out(
      [settings = options.settings, connecting] { return connect_any(settings, connecting); },
      options);
  out.failover_ = connecting;
  return out;
}

void AdminChannel::add_brokers(const std::vector<Node>& nodes) {
  reached_ = true;
  for (const Node& node : nodes)
    brokers_[node.id] = {node.host, static_cast<std::uint16_t>(node.port)};
}

/// Takes the bootstrap servers and the known brokers in turn. This also finds the controller of a
/// cluster whose brokers do not forward requests to it.
Result<void> AdminChannel::connect_next() {
  const auto turn = static_cast<std::ptrdiff_t>(connects_++ % (brokers_.size() + 1));
  TRY_ASSIGN(connection_, turn == 0
                              ? connect_()
                              : client::Connection::open(
                                    std::next(brokers_.begin(), turn - 1)->second, *failover_));
  if (!failover_) return {};
  TRY_ASSIGN(const auto reply,
             connection_->call<kafka::MetadataResponse>(kafka::MetadataRequest{}));
  reached_ = true;
  for (const auto& broker : reply.brokers)
    brokers_[broker.node_id] = {std::string(broker.host), static_cast<std::uint16_t>(broker.port)};
  return {};
}

Result<void> AdminChannel::connect_to(std::optional<std::int32_t> node) {
  if (!failover_) node.reset();
  if (!connection_ || (node && !brokers_.contains(*node))) TRY(connect_next());
  if (!node) return {};
  // A node that cannot be reached is tried again only while the metadata still lists it.
  auto known = brokers_.extract(*node);
  if (!known) return fail(Errc::kNotFound, fmt::format("node {} is not running", *node));
  TRY_ASSIGN(connection_, client::Connection::open(known.mapped(), *failover_));
  brokers_.insert(std::move(known));
  return {};
}

Result<void> AdminChannel::run(std::optional<std::int32_t> node,
                               const std::function<Result<void>(client::Connection&)>& exchange) {
  const std::int64_t deadline = steady_ms() + options_.reach_ms;
  int unanswered = 0;
  for (std::size_t attempt = 1;; ++attempt) {
    auto done = connect_to(node);
    if (done) done = exchange(*connection_);
    if (done) return {};
    const bool connected = std::exchange(connection_, nullptr) != nullptr;
    const Error& error = done.error();
    if (error.code != Errc::kUnreachable && error.code != Errc::kTimeout) return done;
    if (!reached_ && !connected && attempt == 1) return done;
    if (!reached_ && connected && error.cause == Cause::kDisconnected &&
        ++unanswered == kUnansweredAttemptsMax)
      return fail(error.code, error.message() + "; if it requires SASL, check security.protocol");
    // One silent broker can use up the time, as a bootstrap server and again by its own address.
    if (steady_ms() > deadline && (brokers_.size() < 2 || attempt > 2)) return done;
    TRY(back_off(kChannelRetryMs, options_.give_up));
  }
}

}  // namespace spool::remote
