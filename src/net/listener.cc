#include "net/listener.h"

#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <fmt/format.h>

namespace spool::net {

namespace {

constexpr int kBacklog = 1024;
constexpr int kAcceptsPerTurn = 64;
constexpr std::int64_t kNoDescriptorsMs = 100;

std::string peer_name(const sockaddr_storage& address, socklen_t size) {
  if (address.ss_family == AF_UNIX) return "local";
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  if (::getnameinfo(reinterpret_cast<const sockaddr*>(&address), size, host.data(), host.size(),
                    port.data(), port.size(), NI_NUMERICHOST | NI_NUMERICSERV) != 0)
    return "unknown";
  return fmt::format("{}:{}", host.data(), port.data());
}

/// 0 or what was wrong. Root's socket in a folder of somebody else is for them too; where that is
/// refused it stays root's.
int set_access(int folder, const std::string& path, std::uint32_t mode) {
  if (::geteuid() != 0) return ::chmod(path.c_str(), mode) == 0 ? 0 : errno;
  // By its name it may be another file by now.
  const int fd = ::open(path.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return errno;
  struct stat owner{};
  struct stat made{};
  int error = 0;
  if (::fstat(fd, &made) != 0 || !S_ISSOCK(made.st_mode)) {
    error = EEXIST;
  } else {
    if (::chmod(fmt::format("/proc/self/fd/{}", fd).c_str(), mode) != 0) error = errno;
    [[maybe_unused]] const bool given =
        ::fstat(folder, &owner) == 0 &&
        ::fchownat(fd, "", owner.st_uid, owner.st_gid, AT_EMPTY_PATH) == 0;
  }
  ::close(fd);
  return error;
}

}  // namespace

Result<Address> parse_address(std::string_view text) {
  constexpr std::string_view kLocal = "unix:";
  Address out;
  if (text.starts_with(kLocal)) {
    out.local = true;
    out.host = text.substr(kLocal.size());
    if (out.host.empty()) return fail(Errc::kUsage, "'unix:' needs a path");
    return out;
  }
  const std::size_t colon = text.rfind(':');
  const bool six = text.starts_with('[');
  if (colon == std::string_view::npos || (six && text[colon - 1] != ']'))
    return fail(Errc::kUsage, fmt::format("'{}' is not in the form HOST:PORT", text));
  out.host = six ? text.substr(1, colon - 2) : text.substr(0, colon);
  const std::string_view port = text.substr(colon + 1);
  const auto [end, problem] = std::from_chars(port.data(), port.data() + port.size(), out.port);
  if (problem == std::errc::result_out_of_range)
    return fail(Errc::kUsage, fmt::format("'{}' has a port above 65535", text));
  if (problem != std::errc() || end != port.data() + port.size() || out.host.empty())
    return fail(Errc::kUsage, fmt::format("'{}' is not in the form HOST:PORT", text));
  return out;
}

std::string format_address(const Address& address) {
  if (address.local) return "unix:" + address.host;
  if (address.host.find(':') == std::string::npos)
    return fmt::format("{}:{}", address.host, address.port);
  return fmt::format("[{}]:{}", address.host, address.port);
}

Result<std::unique_ptr<Listener>> Listener::open(Loop& loop, const Address& address,
                                                 OnAccept on_accept,
                                                 std::optional<std::uint32_t> mode) {
  std::unique_ptr<Listener> out(new Listener(loop, address, std::move(on_accept)));
  TRY(address.local ? out->listen_local(mode) : out->listen_tcp());
  out->watch_ = loop.watch(out->fd_, [self = out.get()](int) { self->accept_some(); });
  if (!out->watch_) return fail(Errc::kIo, "cannot watch " + format_address(address));
  out->watch_->want(kReadable);
  return out;
}

Listener::~Listener() {
  if (again_) loop_.cancel(*again_);
  watch_.reset();
  if (fd_ >= 0) ::close(fd_);
  if (fd_ >= 0 && address_.local) ::unlink(address_.host.c_str());
}

Result<void> Listener::listen_tcp() {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address_.port);
  const int problem = ::getaddrinfo(address_.host.c_str(), port.c_str(), &hints, &found);
  if (problem != 0)
    return fail(Errc::kUsage,
                fmt::format("'{}': {}", format_address(address_), ::gai_strerror(problem)));
  int error = 0;
  for (const addrinfo* a = found; a != nullptr && fd_ < 0; a = a->ai_next) {
    const int fd =
        ::socket(a->ai_family, a->ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, a->ai_protocol);
    const int yes = 1;
    if (fd >= 0) ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (fd >= 0 && ::bind(fd, a->ai_addr, a->ai_addrlen) == 0 && ::listen(fd, kBacklog) == 0) {
      fd_ = fd;
      break;
    }
    error = errno;
    if (fd >= 0) ::close(fd);
  }
  ::freeaddrinfo(found);
  if (fd_ < 0) {
    Error e = system_error(error, "cannot listen on " + format_address(address_));
    if (error == EADDRINUSE) e.code = Errc::kConflict;
    return fail(std::move(e));
  }
  sockaddr_storage bound{};
  socklen_t size = sizeof bound;
  ::getsockname(fd_, reinterpret_cast<sockaddr*>(&bound), &size);
  address_.port =
      ntohs(bound.ss_family == AF_INET6 ? reinterpret_cast<const sockaddr_in6*>(&bound)->sin6_port
                                        : reinterpret_cast<const sockaddr_in*>(&bound)->sin_port);
  return {};
}

Result<void> Listener::listen_local(std::optional<std::uint32_t> mode) {
  const std::string name = "cannot listen on " + format_address(address_);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  // A path has 108 bytes at most; a long one goes by the folder's descriptor.
  const std::size_t slash = address_.host.rfind('/');
  const std::string folder = slash == std::string::npos ? "." : address_.host.substr(0, slash + 1);
  const std::string leaf =
      slash == std::string::npos ? address_.host : address_.host.substr(slash + 1);
  const int dir = ::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return fail(system_error(errno, name));
  const std::string path = address_.host.size() < sizeof address.sun_path
                               ? address_.host
                               : fmt::format("/proc/self/fd/{}/{}", dir, leaf);
  if (path.size() >= sizeof address.sun_path) {
    ::close(dir);
    return fail(Errc::kUsage, name + ": the name is too long");
  }
  std::memcpy(address.sun_path, path.c_str(), path.size() + 1);
  const auto* raw = reinterpret_cast<const sockaddr*>(&address);
  int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  int error = 0;
  // The name gets what the socket has, without what the umask takes: nobody else gets in between.
  if (fd >= 0 && mode) (void)::fchmod(fd, *mode);
  if (fd >= 0 && ::bind(fd, raw, sizeof address) != 0) {
    error = errno;
    if (error == EADDRINUSE) {
      // Left by a server that was killed, if nobody answers. No other file does either.
      struct stat there{};
      const bool socket = ::lstat(path.c_str(), &there) == 0 && S_ISSOCK(there.st_mode);
      const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
      const bool dead =
          socket && ::connect(probe, raw, sizeof address) != 0 && errno == ECONNREFUSED;
      ::close(probe);
      if (dead && ::unlink(path.c_str()) == 0)
        error = ::bind(fd, raw, sizeof address) == 0 ? 0 : errno;
    }
  }
  if (fd < 0) error = errno;
  if (error == 0 && mode) error = set_access(dir, path, *mode);
  if (error == 0 && ::listen(fd, kBacklog) != 0) error = errno;
  ::close(dir);
  if (error != 0) {
    if (fd >= 0) ::close(fd);
    Error e = system_error(error, name);
    if (error == EADDRINUSE) e.code = Errc::kConflict;
    return fail(std::move(e));
  }
  fd_ = fd;
  return {};
}

void Listener::accept_some() {
  for (int i = 0; i < kAcceptsPerTurn; ++i) {
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    const int fd =
        ::accept4(fd_, reinterpret_cast<sockaddr*>(&peer), &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0) {
      if (errno == ECONNABORTED || errno == EINTR) continue;
      if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
        // Connections wait in the kernel until one of ours has ended.
        watch_->want(0);
        again_ = loop_.after(kNoDescriptorsMs, [this] {
          again_.reset();
          watch_->want(kReadable);
        });
      }
      return;
    }
    if (!address_.local) {
      const int yes = 1;
      ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
      ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof yes);
    }
    on_accept_(fd, peer_name(peer, size));
  }
}

}  // namespace spool::net
