#include <array>
#include <cerrno>
#include <poll.h>
#include <sys/socket.h>
#include <utility>

#include "client/connection.h"
#include "net/tls_session.h"

namespace spool::client {

namespace {

/// Each side is read no further while so much waits for the other one.
constexpr std::size_t kWaitingMax = std::size_t{1} << 20;
constexpr int kStalledMs = 2000;
constexpr std::size_t kPieceBytes = std::size_t{256} << 10;

/// Appends what is there. False when the other side has ended, or is gone.
bool read_more(int fd, Buffer& to) {
  to.make_room(kPieceBytes);
  const ssize_t n = ::recv(fd, to.end(), kPieceBytes, MSG_DONTWAIT);
  if (n > 0) to.set_end(to.end() + n);
  return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

/// Takes off the front what goes. False when the other side is gone.
bool write_some(int fd, Buffer& from) {
  if (from.empty()) return true;
  const ssize_t n = ::send(fd, from.data(), from.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (n > 0) from.consume_front(static_cast<std::size_t>(n));
  return n > 0 || errno == EAGAIN || errno == EINTR;
}

/// The size of the complete requests or responses at the front.
std::size_t whole_frames(const Buffer& buffer) {
  std::size_t end = 0;
  while (buffer.size() - end >= kafka::kFrameLengthBytes) {
    const std::size_t size = kafka::kFrameLengthBytes + load_be<std::uint32_t>(buffer.data() + end);
    if (size > buffer.size() - end) break;
    end += size;
  }
  return end;
}

}  // namespace

Result<void> Connection::carry(int other) {
  Buffer up;    // to the server
  Buffer down;  // from it
  Buffer plain;
  in_.consume_front(std::exchange(in_used_, 0));
  // Another login can only go between two frames.
  const bool framed = login_due_ms_ != 0;
  const auto ready = [&](const Buffer& buffer) {
    return framed ? whole_frames(buffer) : buffer.size();
  };
  // What the other end sent before it closed is still delivered: acks=0 waits for no reply.
  bool closed = false;
  Result<void> login;
  for (bool ended = false; !ended || !down.empty();) {
    if (closed && (ended || (up.empty() && ready(plain) == 0))) return login;
    std::array<pollfd, 2> p{{{ended ? -1 : fd_, 0, 0}, {closed ? -1 : other, 0, 0}}};
    if (down.size() < kWaitingMax) p[0].events |= POLLIN;
    if (!up.empty() || ready(plain) > 0) p[0].events |= POLLOUT;
    if (!ended && up.size() + ready(plain) < kWaitingMax) p[1].events |= POLLIN;
    if (!down.empty()) p[1].events |= POLLOUT;
    const int events = ::poll(p.data(), p.size(), closed ? kStalledMs : -1);
    if (events == 0 || (events < 0 && errno != EINTR)) return login;
    constexpr short kReadable = POLLIN | POLLHUP | POLLERR;
    if ((p[1].revents & kReadable) != 0 && !ended) closed = !read_more(other, plain);
    if ((p[0].revents & kReadable) != 0) {
      if (tls_) {
        secret_.clear();
        ended = !read_more(fd_, secret_) || !tls_->receive(secret_.bytes(), in_);
      } else {
        ended = !read_more(fd_, in_);
      }
    }
    const std::size_t requests = ended ? 0 : ready(plain);
    const bool due = login_due();
    if (requests > 0 && due && up.empty()) {
      login = log_in_again(down);
      ended = !login;
    }
    if (requests > 0 && !ended && (!due || up.empty())) {
      if (!tls_) up.append(plain.bytes().first(requests));
      if (tls_ && !tls_->send(plain.bytes().first(requests))) return login;
      plain.consume_front(requests);
    }
    const std::size_t replies = ready(in_);
    down.append(in_.bytes().first(replies));
    in_.consume_front(replies);
    if (tls_) tls_->take(up);
    if (!ended && !write_some(fd_, up)) ended = true;
    if (closed || !write_some(other, down)) down.clear();
  }
  return login;
}

}  // namespace spool::client
