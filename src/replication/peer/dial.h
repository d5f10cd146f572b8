#pragma once
/// Addresses of other nodes, and sockets that connect to them.

#include <sys/socket.h>
#include <vector>

#include "base/result.h"
#include "net/listener.h"

namespace spool::peer {

struct SocketAddress {
  sockaddr_storage raw{};
  socklen_t size = 0;
};

/// What the host stands for. Names may be asked from the network, which takes its time; with
/// `numeric` they are Errc::kNotFound instead.
[[nodiscard]] Result<std::vector<SocketAddress>> resolve(const net::Address& address, bool numeric);
/// Whether nobody outside this machine can be behind it.
[[nodiscard]] bool is_loopback(const SocketAddress& address);

/// A socket that is connecting there and does not block.
[[nodiscard]] Result<int> dial(const SocketAddress& address);
/// A connection that is cut is noticed within seconds, and small writes leave at once.
void tune(int fd);

}  // namespace spool::peer
