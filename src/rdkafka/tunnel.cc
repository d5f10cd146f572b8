#include "rdkafka/tunnel.h"

#include <cerrno>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace spool::remote {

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

int Tunnel::connect(int socket, std::string_view server) {
  int other = -1;
  {
    const std::lock_guard guard(mutex_);
    const auto at = other_ends_.find(socket);
    if (at == other_ends_.end()) return EBADF;
    other = at->second;
    other_ends_.erase(at);
  }
  auto reached = [&]() -> Result<std::unique_ptr<client::Connection>> {
    TRY_ASSIGN(const auto address, net::parse_address(server.substr(0, server.rfind('/'))));
    return client::Connection::open(address, connecting_);
  }();
  if (!reached) {
    ::close(other);
    if (reached.error().code != Errc::kCancelled) failed_(reached.error());
    return reached.error().sys_errno != 0 ? reached.error().sys_errno : ECONNREFUSED;
  }
  const std::lock_guard guard(mutex_);
  // A command may follow a topic for months, and lose its connections many times.
  carriers_.remove_if([](Carrier& carrier) {
    if (!carrier.ended) return false;
    carrier.thread.join();
    return true;
  });
  Carrier& carrier = carriers_.emplace_back();
  carrier.thread = std::thread([this, connection = std::move(*reached), other, &carrier] {
    if (const auto done = connection->carry(other);
        !done && !ending_ && done.error().code != Errc::kCancelled)
      failed_(done.error());
    ::close(other);
    carrier.ended = true;
  });
  return 0;
}

}  // namespace spool::remote
