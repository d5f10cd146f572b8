#include "broker/listeners.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "broker/replication/cluster_node.h"
#include "broker/security/security_service.h"
#include "net/tls_server.h"
#include "replication/peer/dial.h"
#include "replication/peer/tls.h"

namespace spool::broker {

namespace {

constexpr const char* kSocketFile = "spool.sock";

bool any_host(const std::string& host) {
  return host == "0.0.0.0" || host == "::" || host == "*";
}

}  // namespace

Listeners::Listeners(Broker& broker) : broker_(broker) {
  const auto& configured = broker.options().listeners;
  security::ListenerConfig own{.address = {join_path(broker.store().root(), kSocketFile), 0, true}};
  if (!configured.empty()) own.advertised = configured.front().advertised;
  for (const security::ListenerConfig& listener : configured)
    if (!listener.address.local || listener.address.host != own.address.host)
      entries_.push_back({listener});
  entries_.push_back({std::move(own)});
}

Result<void> Listeners::open(net::Loop& loop, const OnAccept& on_accept) {
  for (Entry& entry : entries_) {
    warn_if_exposed(entry.config);
    if (!entry.config.tls) continue;
    auto loaded = net::TlsServer::load(*entry.config.tls);
    if (!loaded)
      return fail(loaded.error().code,
                  fmt::format("listener {}: {}", entry.config.name, loaded.error().message()));
    entry.tls = *std::move(loaded);
  }
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    security::ListenerConfig& listener = entries_[i].config;
    // Users who may write to the directory's files may connect to spool.sock.
    const auto mode = is_local(i) ? std::optional(broker_.store().env().file_mode) : std::nullopt;
    const auto accept = [on_accept, i](int fd, const std::string& from) { on_accept(fd, from, i); };
    TRY_ASSIGN(auto socket, net::Listener::open(loop, listener.address, accept, mode));
    listener.address = socket->address();
    sockets_.push_back(std::move(socket));
  }
  return {};
}

void Listeners::warn_if_exposed(const security::ListenerConfig& listener) const {
  if (listener.address.local) return;
  const auto resolved = peer::resolve(listener.address, false);
  if (resolved && std::ranges::all_of(*resolved, peer::is_loopback)) return;
  const auto warn = [&](std::string_view risk) {
    broker_.log(
        fmt::format("listener {} on {} is reachable from other machines and {}; see "
                    "spool-security(7)",
                    listener.name, net::format_address(listener.address), risk));
  };
  if (!listener.authenticates())
    warn(broker_.security().enforces_acls()
             ? "accepts unauthenticated clients as User:ANONYMOUS"
             : "accepts unauthenticated clients, who can read and delete all data");
  if (!listener.tls &&
      std::ranges::count(listener.mechanisms, "PLAIN", &security::MechanismConfig::name) > 0)
    warn("offers SASL PLAIN without TLS, so passwords cross the network unencrypted");
}

std::vector<net::Address> Listeners::addresses() const {
  std::vector<net::Address> out;
  out.reserve(entries_.size());
  for (const Entry& entry : entries_)
    out.push_back(entry.config.address);
  return out;
}

net::Address Listeners::advertised(const Entry& entry) const {
  const security::ListenerConfig* listener = &entry.config;
  // The protocol cannot name a UNIX socket, so its clients get the first TCP listener.
  if (listener->address.local) {
    const auto tcp =
        std::ranges::find_if(entries_, [](const Entry& e) { return !e.config.address.local; });
    if (tcp != entries_.end()) listener = &tcp->config;
  }
  net::Address out = listener->advertised.value_or(listener->address);
  if (out.port == 0) out.port = listener->address.port;
  return out;
}

net::Address Listeners::advertised(const net::Connection& connection) const {
  net::Address out = advertised(entries_[connection.listener()]);
  if (any_host(out.host)) {
    const std::string local = connection.local_host();
    out.host = local.empty() ? "127.0.0.1" : local;
  }
  return out;
}

Result<net::Address> Listeners::registered_address() const {
  const Entry* chosen = &entries_.front();
  for (const Entry& entry : entries_) {
    const security::ListenerConfig& listener = entry.config;
    if (listener.address.local) continue;
    if (listener.secured() && any_host(advertised(entry).host))
      return fail(Errc::kUsage,
                  fmt::format("cannot determine the address at which clients reach listener {}",
                              listener.name),
                  {"set it with --advertise or advertised.listeners"});
    if (listener.secured()) continue;
    if (chosen->config.secured() || (listener.advertised && !chosen->config.advertised))
      chosen = &entry;
  }
  net::Address address = advertised(*chosen);
  if (!address.local && !any_host(address.host)) return address;
  return fail(Errc::kUsage, "cannot determine the address at which clients reach this node",
              {"set it with --advertise"});
}

std::vector<cluster::Endpoint> Listeners::endpoints(const net::Address& registered) const {
  std::vector<cluster::Endpoint> out;
  for (const Entry& entry : entries_) {
    if (entry.config.address.local) continue;
    const net::Address address = advertised(entry);
    out.push_back({entry.config.name, entry.config.protocol(),
                   any_host(address.host) ? registered.host : address.host, address.port});
  }
  return out;
}

static std::shared_ptr<peer::TlsContext> peer_tls(const Broker& broker) {
  return broker.cluster() != nullptr ? broker.cluster()->peer_tls() : nullptr;
}

Result<void> Listeners::reload_certificates(std::string_view name) {
  const std::lock_guard guard(reload_mutex_);
  Result<void> result;
  const auto note = [&](const std::string& subject, const Result<bool>& changed,
                        std::string& last_error) {
    if (changed) {
      last_error.clear();
      if (*changed) broker_.log(subject + " reloaded its certificates", LogLevel::kInfo);
      return;
    }
    const std::string why =
        fmt::format("{} keeps its previous certificates: {}", subject, changed.error().message());
    if (std::exchange(last_error, why) != why) broker_.log(why);
    result = fail(Errc::kUsage, why);
  };
  for (Entry& entry : entries_)
    if (entry.tls && (name.empty() || name == entry.config.name))
      note("listener " + entry.config.name, entry.tls->reload(), entry.reload_error);
  if (const auto tls = peer_tls(broker_); tls && name.empty())
    note("the peer port", tls->reload(), peer_reload_error_);

  constexpr std::int64_t kDay = 86'400;
  const std::int64_t now = broker_.store().env().clock.now().value() / 1000;
  for (const auto& [listener, expiry] : certificate_expiries()) {
    if (expiry - now > 14 * kDay || now - warned_at_[listener] < kDay) continue;
    warned_at_[listener] = now;
    broker_.log(fmt::format(
        "the certificate of listener {} {}; replace its files to renew it", listener,
        expiry < now ? "has expired" : fmt::format("expires in {} hours", (expiry - now) / 3600)));
  }
  return result;
}

std::map<std::string, std::int64_t> Listeners::certificate_expiries() const {
  std::map<std::string, std::int64_t> out;
  for (const Entry& entry : entries_)
    if (entry.tls) out.emplace(entry.config.name, entry.tls->expiry());
  if (const auto tls = peer_tls(broker_)) out.emplace("peer", tls->expiry());
  return out;
}

}  // namespace spool::broker
