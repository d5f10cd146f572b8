#pragma once
/// Idempotent admin requests over the native client, retried across broker restarts.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "client/cluster/session.h"

namespace spool::remote {

/// For one thread. Connects on first use. A cluster that was never reached fails at once; after
/// that, Errc::kUnreachable and Errc::kTimeout are retried for `reach_ms`.
class AdminChannel {
 public:
  using Connector = std::function<Result<std::unique_ptr<client::Connection>>()>;

  /// Sends every request to the one broker that `connect` reaches.
  AdminChannel(Connector connect, ClientOptions options)
      : options_(std::move(options)), connect_(std::move(connect)) {}
  /// Starts at a bootstrap server and fails over to the other brokers of its cluster.
  [[nodiscard]] static Result<AdminChannel> to_cluster(const ClientOptions& options,
                                                       std::optional<std::int64_t> timeout_ms = {});

  /// `check` turns the response's error codes into a Result. `node` names the broker that must get
  /// the request. The response is valid until the next call.
  template <class Response>
  [[nodiscard]] Result<Response> call(const auto& request, const auto& check,
                                      std::optional<std::int32_t> node = {}) {
    Response response;
    TRY(run(node, [&](client::Connection& broker) -> Result<void> {
      TRY_ASSIGN(response, broker.call<Response>(request));
      reached_ = true;
      return check(response);
    }));
    return response;
  }

  /// Tells a channel to a cluster of brokers that another client has found. The cluster then counts
  /// as reached.
  void add_brokers(const std::vector<Node>& nodes);
  [[nodiscard]] const ClientOptions& options() const { return options_; }

 private:
  Result<void> run(std::optional<std::int32_t> node,
                   const std::function<Result<void>(client::Connection&)>& exchange);
  Result<client::Connection*> connect();
  Result<client::Connection*> route(std::optional<std::int32_t> node);

  ClientOptions options_;
  std::shared_ptr<Session> session_;  ///< with a cluster; otherwise the next two
  Connector connect_;
  std::unique_ptr<client::Connection> connection_;
  std::optional<std::set<std::int32_t>> running_;  ///< as listed since the last failure
  std::size_t failures_ = 0;
  bool reached_ = false;
};

}  // namespace spool::remote
