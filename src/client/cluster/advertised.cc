#include "client/cluster/advertised.h"

#include <algorithm>
#include <atomic>
#include <future>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/shell_words.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"

namespace spool::remote {

Result<void> check_advertised(const ClientOptions& options, const std::vector<Node>& nodes,
                              Unreached report) {
  constexpr std::int64_t kRetryMs = 100;
  const std::int64_t limit_ms = options.reach_ms / 2;
  const std::int64_t end = steady_ms() + limit_ms;
  constexpr std::size_t kProbesMax = 16;
  std::vector<net::Address> addresses;
  for (const Node& node : nodes) {
    addresses.push_back({node.host, static_cast<std::uint16_t>(node.port)});
    if (report == Unreached::kAll && is_bootstrap(options.settings, addresses.back())) return {};
  }
  addresses.resize(std::min(addresses.size(), kProbesMax));
  std::atomic<bool> enough = false;
  client::Connection::Options connecting;
  connecting.timeout_ms = limit_ms;
  connecting.routes = read_routes(options.settings).value_or(connecting.routes);
  connecting.give_up = [&] { return enough || (options.give_up && options.give_up()); };
  std::vector<std::future<Result<void>>> probes;
  probes.reserve(addresses.size());
  for (const net::Address& address : addresses)
    probes.push_back(std::async(std::launch::async, [&] {
      auto reached = client::Connection::probe(address, connecting);
      // A proxy or a port forward may be restarting.
      while (!reached && steady_ms() < end && back_off(kRetryMs, connecting.give_up))
        reached = client::Connection::probe(address, connecting);
      if (reached && report == Unreached::kAll) enough = true;
      return reached;
    }));
  Result<void> out;
  for (std::size_t i = 0; i < probes.size(); ++i) {
    const auto reached = probes[i].get();
    if (reached || reached.error().code != Errc::kUnreachable || !out) continue;
    if (is_bootstrap(options.settings, addresses[i])) continue;  // it is simply down
    const std::string address = net::format_address(addresses[i]);
    out =
        fail(Errc::kUnreachable,
             fmt::format("the cluster answers at '{}', but broker {} advertises {}, which cannot "
                         "be reached ({})",
                         options.settings.servers, nodes[i].id, address, reached.error().summary()),
             {"through a port forward, use --connect-to " + shell_word(address + "=HOST:PORT")});
  }
  return enough ? Result<void>() : out;
}

}  // namespace spool::remote
