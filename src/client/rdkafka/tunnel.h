#pragma once
/// Connections of librdkafka that ours make and log in.
///
/// librdkafka's SCRAM accepts a low iteration count, which makes the password cheap to guess from
/// the proof. Before 2.6.1 it also sends the client's nonce twice, which Apache Kafka 4 refuses.
/// For SCRAM it is therefore told that the cluster wants neither TLS nor a login, and gets one
/// end of a pair of sockets for each connection; a thread carries the bytes between the other end
/// and a server that has let us in. The same serves for what its build may lack: OAuth, logging in
/// again before a session expires, and --connect-to.
///
/// The tunnel is also used for certificate chains from a keystore, a truststore without a root,
/// IANA cipher names and TLS 1.3. It logs in again after three quarters of a session (KIP-368),
/// which librdkafka 2.0 cannot do.

#include <atomic>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "client/connection.h"

namespace spool::remote {

/// Whether librdkafka has applied socket.keepalive.enable to a socket.
[[nodiscard]] bool keeps_alive(int socket);

/// Thread-safe. Outlives the librdkafka instance that uses it.
class Tunnel {
 public:
  /// `failed` hears why a server was not reached or did not let us in, on a thread of its own.
  Tunnel(client::Connection::Options connecting, std::function<void(const Error&)> failed);
  /// Waits for the threads, which end when librdkafka has closed its ends.
  ~Tunnel();
  Tunnel(const Tunnel&) = delete;
  Tunnel& operator=(const Tunnel&) = delete;

  /// librdkafka's callbacks. A descriptor, or -1 with errno.
  [[nodiscard]] int make_socket();
  /// `server` is "HOST:PORT". 0, or an errno. It does not wait, because librdkafka holds a lock
  /// that its other threads need; a failure closes the other end.
  [[nodiscard]] int connect(int socket, std::string_view server);

  /// No connection is waited for any more.
  void end() { ending_ = true; }

 private:
  struct Carrier {
    std::atomic<bool> ended{false};
    std::thread thread;
  };
  [[nodiscard]] Result<void> carry(int other, const std::string& server, bool keep_alive) const;

  client::Connection::Options connecting_;
  const std::function<void(const Error&)> failed_;
  std::atomic<bool> ending_{false};
  std::mutex mutex_;               ///< guards all below
  std::map<int, int> other_ends_;  ///< of sockets that are not connected
  std::list<Carrier> carriers_;
};

}  // namespace spool::remote
