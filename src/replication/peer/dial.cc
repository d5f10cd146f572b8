#include "replication/peer/dial.h"

#include <cerrno>
#include <cstring>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string>
#include <unistd.h>

#include <fmt/format.h>

namespace spool::peer {

namespace {

/// Behind a cut the kernel would wait longer and longer before it tries again.
constexpr unsigned kUnansweredMs = 3000;
constexpr int kIdleSeconds = 2;
constexpr int kProbeSeconds = 1;
constexpr int kProbes = 3;
/// What lies in the kernel's buffer stands before a heartbeat.
constexpr int kUnsentBytes = 128 << 10;

}  // namespace

Result<std::vector<SocketAddress>> resolve(const net::Address& address, bool numeric) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = numeric ? AI_NUMERICHOST : AI_ADDRCONFIG;
  addrinfo* found = nullptr;
  const int problem =
      ::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  if (problem != 0)
    return fail(Errc::kNotFound,
                fmt::format("'{}': {}", net::format_address(address), ::gai_strerror(problem)));
  std::vector<SocketAddress> out;
  for (const addrinfo* a = found; a != nullptr; a = a->ai_next) {
    SocketAddress one;
    std::memcpy(&one.raw, a->ai_addr, a->ai_addrlen);
    one.size = a->ai_addrlen;
    out.push_back(one);
  }
  ::freeaddrinfo(found);
  return out;
}

bool is_loopback(const SocketAddress& address) {
  constexpr std::uint32_t kLoopbackNet = 127;
  if (address.raw.ss_family == AF_INET) {
    sockaddr_in in{};
    std::memcpy(&in, &address.raw, sizeof in);
    return ntohl(in.sin_addr.s_addr) >> 24 == kLoopbackNet;
  }
  sockaddr_in6 in{};
  std::memcpy(&in, &address.raw, sizeof in);
  if (IN6_IS_ADDR_V4MAPPED(&in.sin6_addr)) return in.sin6_addr.s6_addr[12] == kLoopbackNet;
  return address.raw.ss_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&in.sin6_addr);
}

void tune(int fd) {
  const auto set = [fd](int level, int name, auto value) {
    (void)::setsockopt(fd, level, name, &value, sizeof value);
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, kUnansweredMs);
  set(IPPROTO_TCP, TCP_NOTSENT_LOWAT, kUnsentBytes);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, kIdleSeconds);
  set(IPPROTO_TCP, TCP_KEEPINTVL, kProbeSeconds);
  set(IPPROTO_TCP, TCP_KEEPCNT, kProbes);
}

Result<int> dial(const SocketAddress& address) {
  const int fd = ::socket(address.raw.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return fail(system_error(errno, "cannot create a socket"));
  tune(fd);
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address.raw), address.size) == 0 ||
      errno == EINPROGRESS)
    return fd;
  const int error = errno;
  ::close(fd);
  return fail(system_error(error, "cannot connect"));
}

}  // namespace spool::peer
