#pragma once
/// The sockets that clients connect to, with their certificates and advertised addresses.

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "broker/broker.h"
#include "replication/controller/config_records.h"

namespace spool::broker {

/// A listener is known by its index, which net::Connection::listener() returns. `spool.sock` is
/// the last one. Thread-safe, except for open() and close().
class Listeners {
 public:
  using OnAccept = std::function<void(int fd, const std::string& peer, std::size_t index)>;

  explicit Listeners(Broker& broker);

  /// Loads all certificates before it opens the first socket.
  [[nodiscard]] Result<void> open(net::Loop& loop, const OnAccept& on_accept);
  /// In the loop's thread, or while the loop does not run.
  void close() { sockets_.clear(); }

  [[nodiscard]] bool is_local(std::size_t index) const { return index + 1 == entries_.size(); }
  [[nodiscard]] const security::ListenerConfig& config(std::size_t index) const {
    return entries_[index].config;
  }
  /// nullptr for a listener without TLS.
  [[nodiscard]] net::TlsServer* tls(std::size_t index) const { return entries_[index].tls.get(); }
  /// With the ports that were chosen.
  [[nodiscard]] std::vector<net::Address> addresses() const;

  /// The address of this broker that the client of a connection is given.
  [[nodiscard]] net::Address advertised(const net::Connection& connection) const;
  /// The address in this node's registration. Nodes that do not know named listeners give it to
  /// all their clients, so it is that of a PLAINTEXT listener if there is one.
  [[nodiscard]] Result<net::Address> registered_address() const;
  [[nodiscard]] std::vector<cluster::Endpoint> endpoints(const net::Address& registered) const;

  /// Rereads the TLS files of the listeners called `name`, or of all and of the peer port. Logs
  /// what changed or expires soon. A listener whose files are unusable keeps its certificate.
  /// Blocks.
  [[nodiscard]] Result<void> reload_certificates(std::string_view name = {});

  /// In seconds since 1970, by listener name; "peer" is the port for other nodes.
  [[nodiscard]] std::map<std::string, std::int64_t> certificate_expiries() const;

 private:
  struct Entry {
    security::ListenerConfig config;
    std::shared_ptr<net::TlsServer> tls = {};
    std::string reload_error = {};  ///< the last one logged; guarded by reload_mutex_
  };
  /// The host may be a wildcard.
  [[nodiscard]] net::Address advertised(const Entry& entry) const;
  void warn_if_exposed(const security::ListenerConfig& listener) const;

  Broker& broker_;
  std::vector<Entry> entries_;
  std::vector<std::unique_ptr<net::Listener>> sockets_;
  std::mutex reload_mutex_;  ///< guards both below
  std::string peer_reload_error_;
  std::map<std::string, std::int64_t> warned_at_;  ///< of an expiry, in seconds since 1970
};

}  // namespace spool::broker
