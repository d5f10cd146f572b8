#include "client/rdkafka/tunnel.h"

#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace spool::remote {

bool keeps_alive(int socket) {
  int on = 0;
  socklen_t size = sizeof on;
  return ::getsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, &size) == 0 && on != 0;
}

Tunnel::Tunnel(client::Connection::Options connecting, std::function<void(const Error&)> failed)
    : connecting_(std::move(connecting)), failed_(std::move(failed)) {
  connecting_.give_up = [this, asked = std::move(connecting_.give_up)] {
    return ending_ || (asked && asked());
  };
}

Tunnel::~Tunnel() {
  end();
  for (Carrier& carrier : carriers_)
    carrier.thread.join();
  for (const auto& [socket, other] : other_ends_)
    ::close(other);
}

int Tunnel::make_socket() {
  int ends[2] = {-1, -1};  // NOLINT(*-avoid-c-arrays): socketpair's
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return -1;
  const std::lock_guard guard(mutex_);
  // A socket of this number was closed before it was connected.
  if (const auto old = other_ends_.find(ends[0]); old != other_ends_.end()) ::close(old->second);
  other_ends_[ends[0]] = ends[1];
  return ends[0];
}

Result<void> Tunnel::carry(int other, const std::string& server, bool keep_alive) const {
  client::Connection::Options connecting = connecting_;
  const auto opening = std::make_shared<bool>(true);
  connecting.give_up = [this, other, opening] {
    pollfd abandoned{other, 0, 0};
    return connecting_.give_up() || (*opening && ::poll(&abandoned, 1, 0) > 0);
  };
  TRY_ASSIGN(const auto address, net::parse_address(server));
  TRY_ASSIGN(const auto connection, client::Connection::open(address, std::move(connecting)));
  *opening = false;
  client::set_keep_alive(connection->fd(), keep_alive);
  return connection->carry(other);
}

int Tunnel::connect(int socket, std::string_view server) {
  const std::lock_guard guard(mutex_);
  if (ending_) return ECONNREFUSED;
  const auto ends = other_ends_.extract(socket);
  if (!ends) return EBADF;
  // A command may follow a topic for months, and lose its connections many times.
  carriers_.remove_if([](Carrier& carrier) {
    if (!carrier.ended) return false;
    carrier.thread.join();
    return true;
  });
  Carrier& carrier = carriers_.emplace_back();
  carrier.thread = std::thread([this, other = ends.mapped(), name = std::string(server),
                                keep_alive = keeps_alive(socket), &carrier] {
    if (const auto done = carry(other, name, keep_alive);
        !done && !ending_ && done.error().code != Errc::kCancelled)
      failed_(done.error());
    ::close(other);
    carrier.ended = true;
  });
  return 0;
}

}  // namespace spool::remote
