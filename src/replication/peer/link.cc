#include "replication/peer/link.h"

#include <cerrno>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include "base/check.h"

namespace spool::peer {

namespace {

constexpr std::size_t kReadBytes = std::size_t{128} << 10;
/// So much is made ready at a time: a heartbeat that comes later waits for no more than this.
constexpr std::size_t kSendBytes = std::size_t{128} << 10;
/// So many reads or writes of one connection in a turn, so that none holds the loop.
constexpr int kRoundsPerTurn = 16;
constexpr std::size_t kKeepBytes = std::size_t{1} << 20;

}  // namespace

std::shared_ptr<Link> Link::begin(net::Loop& loop, int fd, bool connecting,
                                  std::unique_ptr<TlsSession> session, Handlers handlers) {
  std::shared_ptr<Link> link(
      new Link(loop, fd, connecting, std::move(session), std::move(handlers)));
  link->watch_ = loop.watch(fd, [weak = std::weak_ptr<Link>(link)](int events) {
    if (const auto self = weak.lock()) self->on_events(events);
  });
  if (!link->watch_) return nullptr;
  // From a turn of its own, so that nothing is called before the caller has the link.
  link->watch_->want(connecting ? net::kWritable : net::kReadable | net::kWritable);
  return link;
}

Link::Link(net::Loop& loop, int fd, bool connecting, std::unique_ptr<TlsSession> session,
           Handlers handlers)
    : loop_(loop),
      fd_(fd),
      connecting_(connecting),
      session_(std::move(session)),
      handlers_(std::move(handlers)) {}

Link::~Link() {
  end();
}

void Link::end() {
  if (fd_ < 0) return;
  watch_.reset();
  ::close(fd_);
  fd_ = -1;
  outbox_.clear();
}

void Link::finish() {
  finishing_ = true;
  pump();
}

void Link::fail_with(Error why) {
  if (fd_ < 0) return;
  end();
  if (const auto on_end = std::exchange(handlers_.on_end, nullptr)) on_end(why);
}

void Link::push(Frame frame) {
  if (fd_ < 0 || finishing_) return;
  outbox_.push(std::move(frame));
  if (ready_) pump();
}

void Link::push_all(Outbox frames) {
  CHECK(outbox_.empty());
  outbox_ = std::move(frames);
  pump();
}

void Link::on_events(int events) {
  const auto self = shared_from_this();
  if (connecting_) {
    int error = 0;
    socklen_t size = sizeof error;
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) return fail_with(system_error(error, "cannot connect"));
    connecting_ = false;
  }
  tell_ready();
  if ((events & (net::kReadable | net::kHungUp)) != 0) read_some();
  pump();
}

void Link::tell_ready() {
  if (fd_ < 0 || ready_ || (session_ && !session_->ready())) return;
  ready_ = true;
  if (handlers_.on_ready) handlers_.on_ready();
}

void Link::read_some() {
  for (int round = 0; round < kRoundsPerTurn && fd_ >= 0 && !finishing_; ++round) {
    Buffer& into = session_ ? raw_ : plain_;
    into.make_room(kReadBytes);
    const ssize_t n = ::recv(fd_, into.end(), kReadBytes, 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (n < 0) return fail_with(system_error(errno, "the connection failed"));
    if (n == 0) return fail_with({Errc::kUnreachable, 0, "the peer closed the connection"});
    into.set_end(into.end() + n);
    // The length in front of a frame begins with a zero, and no record of TLS does.
    const bool tls = *(into.end() - n) != std::byte{0};
    if (!std::exchange(heard_, true) && tls != (session_ != nullptr))
      return fail_with({Errc::kInvalid, 0,
                        tls ? "the peer uses TLS, but this node does not; set --peer-cert, "
                              "--peer-key and --peer-ca here"
                            : "the peer uses plaintext, but this node requires TLS; set "
                              "--peer-cert, --peer-key and --peer-ca on the peer"});
    if (session_) {
      const Result<void> taken = session_->receive(raw_.bytes(), plain_);
      raw_.clear();
      if (!taken) {
        // It may hold an alert that says why.
        Buffer alert;
        session_->take(alert);
        if (!alert.empty()) (void)::send(fd_, alert.data(), alert.size(), MSG_NOSIGNAL);
        return fail_with(taken.error());
      }
      tell_ready();
    }
    const Result<void> taken = inbox_.take(plain_, [this](Frame frame) {
      if (handlers_.on_frame) handlers_.on_frame(std::move(frame));
      return fd_ >= 0 && !finishing_;
    });
    if (!taken) return fail_with(taken.error());
    if (const auto kind = inbox_.receives())
      long_heard_ms_.at(static_cast<std::size_t>(*kind)) = loop_.now_ms();
    if (plain_.empty()) plain_.shrink(kKeepBytes);
    if (static_cast<std::size_t>(n) < kReadBytes) return;
  }
}

void Link::pump() {
  if (fd_ < 0 || connecting_) return;
  const auto self = shared_from_this();
  int round = 0;
  for (; round < kRoundsPerTurn; ++round) {
    if (out_sent_ == out_.size()) {
      out_.clear();
      out_sent_ = 0;
      if (session_) {
        if (ready_ && !outbox_.empty()) {
          Buffer chunks;
          outbox_.fill(chunks, kSendBytes);
          if (const Result<void> sent = session_->send(chunks.bytes()); !sent)
            return fail_with(sent.error());
        }
        session_->take(out_);
      } else if (ready_) {
        outbox_.fill(out_, kSendBytes);
      }
      if (out_.empty()) {
        if (finishing_) return end();
        break;
      }
    }
    const ssize_t n = ::send(fd_, out_.data() + out_sent_, out_.size() - out_sent_, MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) break;
    if (n < 0) return fail_with(system_error(errno, "the connection failed"));
    out_sent_ += static_cast<std::size_t>(n);
  }
  const bool more = out_sent_ < out_.size() || round == kRoundsPerTurn;
  watch_->want((finishing_ ? 0 : net::kReadable) | (more ? net::kWritable : 0));
}

}  // namespace spool::peer
