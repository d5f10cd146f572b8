#pragma once
/// Mutual TLS 1.3 between nodes, over bytes that somebody else sends and receives.

#include <memory>
#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"
#include "replication/peer/channel.h"

namespace spool::peer {

/// One connection's. Not thread-safe.
class TlsSession {
 public:
  virtual ~TlsSession() = default;
  TlsSession() = default;
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  /// Takes what came from the network and appends what it says to `plain`.
  [[nodiscard]] virtual Result<void> receive(Bytes bytes, Buffer& plain) = 0;
  /// Takes what is to be said; only when ready().
  [[nodiscard]] virtual Result<void> send(Bytes plain) = 0;
  /// Appends what is to go to the network, the handshake too.
  virtual void take(Buffer& bytes) = 0;
  /// The handshake is done, and the other side's certificate was checked.
  [[nodiscard]] virtual bool ready() const = 0;
  /// Whether the other side's certificate is the one of that node. Only when ready().
  [[nodiscard]] virtual bool is_node(NodeId node) const = 0;
};

/// The certificates. Thread-safe.
class TlsContext {
 public:
  /// Errc::kUsage names the file that is missing, unreadable or does not fit; also when the own
  /// certificate is not one for `self`.
  [[nodiscard]] static Result<std::shared_ptr<TlsContext>> load(const Certificates& files,
                                                                NodeId self);
  virtual ~TlsContext() = default;
  /// Like net::TlsServer::reload().
  [[nodiscard]] virtual Result<bool> reload() = 0;
  /// When this node's certificate expires, in seconds since 1970.
  [[nodiscard]] virtual std::int64_t expiry() = 0;
  /// `dialing`: this side has opened the connection.
  [[nodiscard]] virtual std::unique_ptr<TlsSession> session(bool dialing) = 0;
};

}  // namespace spool::peer
