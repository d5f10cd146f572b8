#include "net/connection.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <cstring>
#include <netinet/in.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "net/tls_server.h"
#include "net/tls_stream.h"

namespace spool::net {

namespace {

constexpr std::size_t kLengthBytes = 4;
constexpr std::size_t kReadBytes = std::size_t{64} << 10;
/// The system keeps twice as much for a connection that waits for it.
constexpr std::size_t kWakeBytesMax = std::size_t{256} << 10;
/// A buffer that held a large frame is given back when it is empty.
constexpr std::size_t kKeepBytes = std::size_t{1} << 20;
/// So much at a time of one connection, so that none holds the loop.
constexpr std::size_t kTurnBytes = std::size_t{4} << 20;

/// What the nodes of a cluster say to each other first, see replication/peer/frames.h. As a request
/// it would be one of a version that there never is.
bool is_hello_of_node(Bytes in) {
  using std::string_view_literals::operator""sv;
  constexpr std::size_t kCall = 8;
  const std::string_view text = as_text(in);
  return text.size() > 2 * kCall && text.substr(4, 4) == "\0\0\1\0"sv &&
         text.substr(2 * kCall).starts_with("spool-peer");
}

/// Whoever has mistaken the port speaks TLS or HTTP, or is a node of a cluster.
std::string describe_nonsense(const std::byte* at, std::int32_t length, const char* limit_name) {
  const std::string_view head(reinterpret_cast<const char*>(at), kLengthBytes);
  if (head.starts_with("\x16\x03")) return "the client uses TLS, but this listener is PLAINTEXT";
  if (head == "GET " || head == "POST" || head == "HEAD" || head == "PUT ")
    return "the client sent HTTP to a Kafka listener";
  if (length < 0) return "the client sent data that is not a Kafka request";
  return "a request of " + std::to_string(length) + " bytes exceeds " + limit_name;
}

}  // namespace

std::shared_ptr<Connection> Connection::begin(Loop& loop, int fd, Handlers handlers,
                                              const ConnectionLimits& limits, std::string peer,
                                              std::size_t listener, TlsServer* tls) {
  std::shared_ptr<Connection> c(
      new Connection(loop, fd, std::move(handlers), limits, std::move(peer), listener));
  c->watch_ = loop.watch(fd, [weak = std::weak_ptr<Connection>(c)](int events) {
    if (const auto self = weak.lock()) self->on_events(events);
  });
  if (!c->watch_) return nullptr;
  if (tls != nullptr) c->tls_ = tls->accept(fd);
  c->watch_->want(kReadable);
  return c;
}

Connection::Connection(Loop& loop, int fd, Handlers handlers, const ConnectionLimits& limits,
                       std::string peer, std::size_t listener)
    : loop_(loop),
      fd_(fd),
      handlers_(std::move(handlers)),
      limits_(limits),
      peer_(std::move(peer)),
      listener_(listener),
      used_ms_(loop.now_ms()) {}

Connection::~Connection() {
  close();
}

void Connection::close() {
  if (fd_ < 0) return;
  watch_.reset();
  tls_.reset();
  ::close(fd_);
  fd_ = -1;
  slots_.clear();
}

/// The other side, or a limit, ends it.
void Connection::fail() {
  if (fd_ < 0) return;
  close();
  handlers_.on_close(shared_from_this());
}

void Connection::finish() {
  finishing_ = true;
  if (!in_frames_) pump();
}

void Connection::release() {
  if (--held_ == 0 && !in_frames_) pump();
}

void Connection::allow_pipelining() {
  if (!in_frames_ && frame_waits()) resume_later();
  pipelining_ = true;
}

/// Takes the next frame in a later turn of the loop, when the calling handler has returned.
void Connection::resume_later() {
  hold();
  loop_.post([self = shared_from_this()] { self->release(); });
}

bool Connection::handshaking() const {
  return tls_ && !tls_->ready();
}

std::optional<std::string> Connection::peer_subject() const {
  return tls_ ? tls_->peer_subject() : std::nullopt;
}

std::string Connection::local_host() const {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  if (fd_ < 0 || ::getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size) != 0) return {};
  std::array<char, INET6_ADDRSTRLEN> text{};
  const void* raw = nullptr;
  if (address.ss_family == AF_INET) {
    raw = &reinterpret_cast<const sockaddr_in*>(&address)->sin_addr;
  } else if (address.ss_family == AF_INET6) {
    const auto& in6 = reinterpret_cast<const sockaddr_in6*>(&address)->sin6_addr;
    if (IN6_IS_ADDR_V4MAPPED(&in6)) {
      in_addr in4{};
      std::memcpy(&in4, in6.s6_addr + 12, sizeof in4);
      return ::inet_ntop(AF_INET, &in4, text.data(), text.size()) != nullptr ? text.data() : "";
    }
    raw = &in6;
  } else {
    return {};
  }
  return ::inet_ntop(address.ss_family, raw, text.data(), text.size()) != nullptr ? text.data()
                                                                                  : "";
}

void Connection::on_events(int events) {
  const auto self = shared_from_this();
  if ((events & kWritable) != 0) blocked_ = false;
  if ((events & kHungUp) != 0 && (events & kReadable) == 0 && finishing_) return fail();
  if ((events & (kReadable | kHungUp)) != 0 && !read_some()) return fail();
  if (ended_ && handlers_.needs_client != nullptr) drop_orphaned_frames();
  pump();
}

/// Also frees the rest of the input buffer, because a reply can take minutes.
void Connection::drop_orphaned_frames() {
  Buffer kept;
  Bytes rest(in_.data(), in_used_);
  while (rest.size() >= kLengthBytes + sizeof(std::int16_t)) {
    const std::size_t size = kLengthBytes + load_be<std::uint32_t>(rest.data());
    if (size > rest.size()) break;
    if (!handlers_.needs_client(load_be<std::int16_t>(rest.data() + kLengthBytes)))
      kept.append(rest.first(size));
    rest = rest.subspan(size);
  }
  in_ = std::move(kept);
  in_used_ = in_.size();
}

/// False when it speaks nonsense.
bool Connection::read_some() {
  if (fd_ < 0 || ended_) return true;
  // Never much more than has come: a length is quickly written.
  const std::size_t left = left_of_frame();
  if (tls_) return read_tls(std::max(left + kTlsRecordBytesMax, kReadBytes));
  const std::size_t want = std::clamp(left, kReadBytes, std::max(kReadBytes, in_used_));
  if (in_.size() < in_used_ + want) in_.resize(in_used_ + want);
  // Little of what comes behind this frame: it would have to be moved.
  const std::size_t room = std::min(in_.size() - in_used_, std::max(left, kReadBytes));
  const ssize_t n = ::recv(fd_, in_.data() + in_used_, room, 0);
  ended_ = n == 0 || (n < 0 && errno != EINTR && (errno != EAGAIN || unheard_));
  if (n <= 0) return true;
  used_ms_ = loop_.now_ms();
  in_used_ += static_cast<std::size_t>(n);
  if (!take_frames()) return false;
  wake_for_much();
  return true;
}

bool Connection::read_tls(std::size_t bytes_max) {
  in_.resize(in_used_);
  const auto status = tls_->read(in_, bytes_max);
  if (!status) {
    nonsense_ = status.error().message();
    return false;
  }
  ended_ = *status == TlsStream::Read::kEnded || (*status == TlsStream::Read::kNothing && unheard_);
  if (in_.size() > in_used_) used_ms_ = loop_.now_ms();
  in_used_ = in_.size();
  if (!take_frames()) return false;
  wake_for_much();
  return true;
}

/// What is missing of a frame that has begun; 0 where that is not known.
std::size_t Connection::left_of_frame() const {
  if (in_used_ < kLengthBytes) return 0;
  const std::size_t whole = kLengthBytes + load_be<std::uint32_t>(in_.data());
  return whole > in_used_ ? whole - in_used_ : 0;
}

/// A large frame comes in many packets: the loop is woken when there is as much of it as the next
/// read takes, and not for each of them.
void Connection::wake_for_much() {
  if (fd_ < 0) return;
  std::size_t left = std::min(left_of_frame(), std::max(kReadBytes, in_used_));
  // Part of the missing bytes may already be inside OpenSSL, as an incomplete record.
  if (tls_) left -= std::min(left, kTlsRecordBytesMax);
  const int least = left < kReadBytes / 4 ? 1 : static_cast<int>(std::min(left, kWakeBytesMax));
  if (least == wake_bytes_) return;
  // Where the system refuses, it wakes us more often.
  if (::setsockopt(fd_, SOL_SOCKET, SO_RCVLOWAT, &least, sizeof least) == 0) wake_bytes_ = least;
}

bool Connection::may_take_more() const {
  return slots_.size() < limits_.slots_max && queued_bytes_ < limits_.queued_bytes_max;
}

/// Whether a frame begins at `at` in the input that must wait for the replies to earlier frames.
bool Connection::frame_waits(std::size_t at) const {
  if (unanswered_ == 0 || in_used_ == at) return false;
  if (!pipelining_) return true;
  return in_used_ - at >= kLengthBytes + sizeof(std::int16_t) &&
         !handlers_.is_pipelined(load_be<std::int16_t>(in_.data() + at + kLengthBytes));
}

/// Hands over what is whole. False when a length cannot be.
bool Connection::take_frames() {
  std::size_t at = 0;
  in_frames_ = true;
  while (fd_ >= 0 && !finishing_ && held_ == 0 && (ended_ || may_take_more()) &&
         in_used_ - at >= kLengthBytes && !frame_waits(at)) {
    const auto length = load_be<std::int32_t>(in_.data() + at);
    const bool node = is_hello_of_node({in_.data() + at, in_used_ - at});
    if (length < 0 || length > limits_.frame_bytes_max || node) {
      nonsense_ = node ? "a cluster node connected to the client listener; use the peer port in "
                         "--peers and --join"
                       : describe_nonsense(in_.data() + at, length, frame_limit_name_);
      in_frames_ = false;
      return false;
    }
    const auto size = static_cast<std::size_t>(length);
    if (in_used_ - at - kLengthBytes < size) break;
    const std::uint64_t slot = first_slot_ + slots_.size();
    slots_.emplace_back();
    ++unanswered_;
    pipelining_ = false;
    handlers_.on_frame(shared_from_this(), {in_.data() + at + kLengthBytes, size}, slot);
    at += kLengthBytes + size;
  }
  in_frames_ = false;
  if (fd_ < 0) return true;
  if (at > 0) std::memmove(in_.data(), in_.data() + at, in_used_ - at);
  in_used_ -= at;
  if (in_used_ == 0 && (in_.size() > kKeepBytes || in_.capacity() > 2 * kKeepBytes)) in_ = Buffer();
  return true;
}

void Connection::reply(std::uint64_t slot, wire::Output out) {
  if (fd_ < 0 || slot < first_slot_) return;
  const std::uint64_t at = slot - first_slot_;
  CHECK(at < slots_.size() && !slots_[at].out);
  queued_bytes_ += out.bytes.size();
  slots_[at].out = std::move(out);
  if (!in_frames_ && unanswered_ == 1 && frame_waits()) resume_later();
  --unanswered_;
  if (at == 0 && !in_frames_) pump();
}

/// Sends what can be, and reads on where that was waited for.
void Connection::pump() {
  const auto self = shared_from_this();
  std::size_t before = 0;
  do {
    if (fd_ < 0) return;
    before = slots_.size();
    if (!unheard_ && !write_some()) {
      unheard_ = true;
      while (fd_ >= 0 && !ended_)
        if (!read_some()) return fail();
    }
    // Frames that came while too much was open.
    if (!take_frames()) return fail();
  } while (fd_ >= 0 && slots_.size() != before);
  if (fd_ < 0) return;
  const bool unsent = tls_ && tls_->backlogged();
  if (finishing_ && slots_.empty() && !unsent) return fail();
  const bool paused = held_ > 0 || frame_waits();
  if (ended_) {
    // A hold can be long, so it keeps the connection open only for unfinished requests.
    const bool done = in_used_ == 0 && unanswered_ == 0;
    if (!paused || finishing_ || done) return fail();
    return watch_->want(0);
  }
  const bool reads = !finishing_ && !paused && may_take_more();
  const bool writes = unsent || (!slots_.empty() && slots_.front().out.has_value());
  watch_->want((reads ? kReadable : kHungUp) | (writes ? kWritable : 0));
}

/// False when the other side takes nothing any more.
bool Connection::write_some() {
  if (!tls_) return write_replies();
  if (blocked_) return true;
  if (!tls_->flush()) return false;
  blocked_ = tls_->backlogged();
  const bool written = write_replies();
  const bool flushed = blocked_ || tls_->flush();
  blocked_ = tls_->backlogged();
  return written && flushed;
}

bool Connection::write_replies() {
  const std::size_t turn = kTurnBytes;
  std::size_t sent = 0;
  while (!slots_.empty() && slots_.front().out && !blocked_ && sent < turn) {
    const wire::Output& out = *slots_.front().out;
    if (sent_holes_ < out.holes.size()) {
      const wire::Hole& hole = out.holes[sent_holes_];
      if (sent_bytes_ < hole.at) {
        const std::size_t from = sent_bytes_;
        if (!write_bytes(out, hole.at, true)) return false;
        sent += sent_bytes_ - from;
        continue;
      }
      const std::uint32_t from = sent_of_slice_;
      if (!write_slice(hole.slice)) return false;
      sent += sent_of_slice_ - from;
      if (sent_of_slice_ == hole.slice.bytes) {
        ++sent_holes_;
        sent_of_slice_ = 0;
      }
      continue;
    }
    if (sent_bytes_ < out.bytes.size()) {
      const std::size_t from = sent_bytes_;
      if (!write_bytes(out, out.bytes.size(), slots_.size() > 1 && slots_[1].out)) return false;
      sent += sent_bytes_ - from;
      continue;
    }
    queued_bytes_ -= out.bytes.size();
    slots_.pop_front();
    ++first_slot_;
    sent_bytes_ = sent_holes_ = 0;
  }
  if (sent > 0) used_ms_ = loop_.now_ms();
  return true;
}

bool Connection::write_bytes(const wire::Output& out, std::size_t upto, bool more) {
  if (tls_) {
    const std::size_t taken = tls_->write({out.bytes.data() + sent_bytes_, upto - sent_bytes_});
    sent_bytes_ += taken;
    blocked_ = tls_->backlogged();
    return taken > 0;
  }
  const ssize_t n = ::send(fd_, out.bytes.data() + sent_bytes_, upto - sent_bytes_,
                           MSG_NOSIGNAL | (more ? MSG_MORE : 0));
  if (n < 0) {
    if (errno == EINTR) return true;
    blocked_ = errno == EAGAIN;
    return blocked_;
  }
  sent_bytes_ += static_cast<std::size_t>(n);
  return true;
}

/// False also when the file is shorter than it was: what the client waits for cannot come.
bool Connection::write_slice(const wire::FileSlice& slice) {
  off_t at = slice.position + sent_of_slice_;
  const std::size_t left = std::min<std::size_t>(slice.bytes - sent_of_slice_, kTurnBytes);
  if (tls_) {
    const std::size_t taken = tls_->write_file(slice.fd, at, left);
    sent_of_slice_ += static_cast<std::uint32_t>(taken);
    blocked_ = tls_->backlogged();
    return taken > 0;
  }
  const ssize_t n = ::sendfile(fd_, slice.fd, &at, left);
  if (n < 0) {
    if (errno == EINTR) return true;
    blocked_ = errno == EAGAIN;
    return blocked_;
  }
  sent_of_slice_ += static_cast<std::uint32_t>(n);
  return n > 0;
}

}  // namespace spool::net
