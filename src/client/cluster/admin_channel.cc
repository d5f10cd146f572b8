#include "client/cluster/admin_channel.h"

#include <string>

#include <fmt/format.h>

#include "client/cluster/retry.h"

namespace spool::remote {
namespace {

constexpr std::int64_t kChannelRetryMs = 100;
/// Few, because a broker also disconnects a client that has not logged in.
constexpr int kUnansweredAttemptsMax = 5;

}  // namespace

Result<AdminChannel> AdminChannel::to_cluster(const ClientOptions& options,
                                              std::optional<std::int64_t> timeout_ms) {
  AdminChannel out({}, options);
  TRY_ASSIGN(out.session_, Session::create(options, timeout_ms));
  return out;
}

void AdminChannel::add_brokers(const std::vector<Node>& nodes) {
  reached_ = true;
  for (const Node& node : nodes)
    session_->add_node(node.id, node.host, node.port);
}

/// Takes the bootstrap servers and the known brokers in turn. This also finds the controller of a
/// cluster whose brokers do not forward requests to it.
Result<client::Connection*> AdminChannel::connect() {
  if (!session_ && !connection_) {
    TRY_ASSIGN(connection_, connect_());
  }
  if (!session_) return connection_.get();
  const std::vector<Node> nodes = session_->nodes();
  const std::size_t turn = failures_ % (nodes.size() + 1);
  return turn == 0 ? session_->any_server() : session_->broker(nodes[turn - 1].id);
}

/// After connect(). A node is tried again only while the metadata still lists it.
Result<client::Connection*> AdminChannel::route(std::optional<std::int32_t> node) {
  if (!running_ || (node && !running_->contains(*node))) {
    TRY_ASSIGN(const auto reply, session_->ask_metadata({}));
    reached_ = true;
    running_.emplace();
    for (const auto& broker : reply.brokers)
      running_->insert(broker.node_id);
  }
  if (!node) return connect();
  if (running_->contains(*node)) return session_->broker(*node);
  return fail(Errc::kNotFound, fmt::format("node {} is not running", *node));
}

Result<void> AdminChannel::run(std::optional<std::int32_t> node,
                               const std::function<Result<void>(client::Connection&)>& exchange) {
  const std::int64_t deadline = steady_ms() + options_.reach_ms;
  int unanswered = 0;
  for (std::size_t attempt = 1;; ++attempt) {
    auto broker = connect();
    const bool connected = broker.has_value();
    if (connected && session_) broker = route(node);
    auto done = broker ? exchange(**broker) : fail(broker.error());
    if (done) return {};
    if (session_) session_->disconnect();
    connection_.reset();
    running_.reset();
    ++failures_;
    const Error& error = done.error();
    if (error.code != Errc::kUnreachable && error.code != Errc::kTimeout) return done;
    if (!reached_ && !connected && attempt == 1) return done;
    if (!reached_ && connected && error.cause == Cause::kDisconnected &&
        ++unanswered == kUnansweredAttemptsMax)
      return fail(error.code, error.message(), {"if it requires SASL, check security.protocol"});
    // One silent broker can use up the time, as a bootstrap server and again by its own address.
    if (steady_ms() > deadline && (!session_ || session_->nodes().size() < 2 || attempt > 2))
      return done;
    TRY(back_off(kChannelRetryMs, options_.give_up));
  }
}

}  // namespace spool::remote
