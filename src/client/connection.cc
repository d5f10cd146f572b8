#include "client/connection.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "client/cluster/retry.h"
#include "io/unforked.h"
#include "net/tls_session.h"
#include "protocol/extensions.h"
#include "protocol/messages/api_versions.h"

namespace spool::client {

namespace {

constexpr Backoff kThrottledBackoff(100, 6400);
constexpr int kThrottledRetriesMax = 7;
constexpr std::int64_t kSliceMs = 100;
constexpr std::int64_t kSilenceMs = 1000;
/// This is less than the grace after a signal, so that a request sent just after one is reported.
constexpr std::int64_t kUnansweredMs = 750;
constexpr std::int64_t kRenewalGraceMs = 2000;
/// A login waits behind the earlier requests, such as a long fetch.
constexpr std::int64_t kRenewalWaitMs = 60'000;
/// Other requests, ours and librdkafka's, count up from 1.
constexpr std::int32_t kLoginCorrelationId = INT32_MAX - 8;
constexpr std::size_t kReadBytes = std::size_t{64} << 10;
/// From the network at a time, where it goes through TLS.
constexpr std::size_t kSecretBytes = std::size_t{256} << 10;
constexpr std::size_t kBufferKeep = std::size_t{4} << 20;
constexpr std::int64_t kReplyBytesMax = std::int64_t{1} << 30;

/// A path has 108 bytes at most; a long one goes by the folder's descriptor, which `folder` keeps.
Result<sockaddr_un> local_address(const std::string& path, int& folder) {
  sockaddr_un out{};
  out.sun_family = AF_UNIX;
  std::string name = path;
  if (path.size() >= sizeof out.sun_path) {
    const std::size_t slash = path.rfind('/');
    const std::string dir = slash == std::string::npos ? "." : path.substr(0, slash + 1);
    folder = ::open(dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) return fail(system_error(errno, "cannot open '" + dir + "'"));
    name = fmt::format("/proc/self/fd/{}/{}", folder, path.substr(slash + 1));
  }
  if (name.size() >= sizeof out.sun_path)
    return fail(Errc::kUsage, "the name of socket '" + path + "' is too long");
  std::memcpy(out.sun_path, name.c_str(), name.size() + 1);
  return out;
}

}  // namespace

void set_keep_alive(int socket, bool on) {
  const auto set = [&](int level, int name, int value) {
    (void)::setsockopt(socket, level, name, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, on ? 1 : 0);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 60);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set(IPPROTO_TCP, TCP_KEEPCNT, 6);
}

Result<std::unique_ptr<Connection>> Connection::open(const net::Address& address, Options options) {
  // MSK closes the connection after it refuses a login above its rate limit.
  for (int retries = 0;; ++retries) {
    std::unique_ptr<Connection> out(new Connection(address, options));
    out->options_.timeout_ms = options.setup_ms.value_or(options.timeout_ms);
    TRY(out->connect());
    if (options.tls) TRY(out->begin_tls());
    // librdkafka makes this login through carry(), and Kafka allows only one ApiVersions before it.
    if (options.login && options.login->mechanism == "GSSAPI") return out;
    TRY(out->ask_versions());
    const Result<void> session = options.login ? out->begin_session() : Result<void>();
    out->options_.timeout_ms = options.timeout_ms;
    if (session) return out;
    if (retries == kThrottledRetriesMax || session.error().subject != kLoginThrottled)
      return fail(session.error());
    out.reset();
    TRY(remote::back_off(kThrottledBackoff.after(retries), options.give_up));
  }
}

Result<void> Connection::probe(const net::Address& address, Options options) {
  return Connection(address, std::move(options)).connect();
}

Result<void> Connection::begin_session() {
  login_due_ms_ = 0;
  const std::int64_t began = steady_ms();
  TRY_ASSIGN(const std::int64_t lifetime_ms,
             log_in(*this, *options_.login, [this] { return gives_up(); }));
  if (lifetime_ms > 0) login_due_ms_ = began + lifetime_ms / 4 * 3;
  return {};
}

/// The requests that follow a signal, such as the last commit, may need another login first.
bool Connection::gives_up() const {
  if (earlier_ != nullptr && steady_ms() - renewing_since_ms_ < kRenewalGraceMs) return false;
  return options_.give_up && options_.give_up();
}

bool Connection::login_due() const {
  return login_due_ms_ != 0 && steady_ms() >= login_due_ms_;
}

/// A broker closes the connection at any other request after the session has expired (KIP-368).
/// Replies to earlier requests come first; they are appended to `earlier`.
Result<void> Connection::log_in_again(Buffer& earlier) {
  earlier_ = &earlier;
  renewing_since_ms_ = steady_ms();
  auto waiting = std::exchange(waiting_, {});
  const std::int32_t asked = std::exchange(asked_, kLoginCorrelationId);
  auto done = begin_session();
  in_.consume_front(std::exchange(in_used_, 0));
  earlier_ = nullptr;
  waiting_ = std::move(waiting);
  asked_ = asked;
  if (!done) (void)lost(0);
  return done;
}

/// Logs in again between two requests, unnoticed by the caller.
Result<void> Connection::log_in_between() {
  lent_ = take_response_buffer();
  Buffer earlier;
  TRY(log_in_again(earlier));
  earlier.append(in_.bytes());
  in_ = std::move(earlier);
  return {};
}

Buffer Connection::take_response_buffer() {
  Buffer out = std::exchange(in_, {});
  in_.append(out.bytes().subspan(std::exchange(in_used_, 0)));
  return out;
}

void Connection::offer_response_buffer(Buffer& spare) {
  drop_response();
  if (!in_.empty() || spare.capacity() <= in_.capacity()) return;
  spare.clear();
  std::swap(in_, spare);
}

void Connection::drop_response() {
  if (in_used_ == 0) return;
  in_.consume_front(std::exchange(in_used_, 0));
  if (in_.empty()) in_.shrink(kBufferKeep);
}

bool Connection::readable() const {
  if (stream_) return in_.size() > in_used_ || stream_->readable();
  pollfd p{fd_, POLLIN, 0};
  return fd_ < 0 || in_.size() > in_used_ || ::poll(&p, 1, 0) > 0;
}

net::Address Connection::actual_address() const {
  for (const auto& [advertised, actual, bootstrap] : options_.routes)
    if (advertised.host == address_.host &&
        (advertised.port == 0 || advertised.port == address_.port))
      return {actual.host, actual.port != 0 ? actual.port : address_.port};
  return address_;
}

std::string Connection::described() const {
  const std::string named = net::format_address(address_);
  const std::string actual = net::format_address(actual_address());
  return named == actual ? named : fmt::format("{} (through {})", named, actual);
}

Connection::Connection(net::Address address, Options options)
    : address_(std::move(address)), options_(std::move(options)) {}

Connection::~Connection() {
  if (fd_ >= 0) close_unforked(fd_);
}

Unexpected Connection::lost(int sys_errno) {
  if (fd_ >= 0) close_unforked(fd_);
  fd_ = -1;
  stream_.reset();
  Error error{Errc::kUnreachable, sys_errno, "the server at " + described()};
  if (sys_errno == 0) error.context += " closed the connection";
  if (sys_errno == 0 || sys_errno == ECONNRESET || sys_errno == EPIPE)
    error.cause = Cause::kDisconnected;
  return fail(std::move(error));
}

/// Another try would end in the same way, as one at a port where nobody listens does.
Unexpected Connection::bad_tls(const Error& why) {
  (void)lost(0);
  return fail({Errc::kUnreachable, 0, fmt::format("the server at {}: {}", described(), why.context),
               why.cause});
}

Result<void> Connection::wait(short events) {
  return wait_until([&](std::int64_t ms) {
    pollfd p{fd_, events, 0};
    return ::poll(&p, 1, static_cast<int>(ms)) > 0;
  });
}

/// `ready` waits for at most the time that it is given.
Result<void> Connection::wait_until(const std::function<bool(std::int64_t ms)>& ready) {
  const std::int64_t began = steady_ms();
  std::int64_t silent_at = began + kSilenceMs;
  const std::int64_t end =
      steady_ms() + std::max(options_.timeout_ms, earlier_ != nullptr ? kRenewalWaitMs : 0);
  for (;;) {
    if (gives_up()) {
      const std::string server = net::format_address(address_);
      // A signal can end the wait before a healthy server has had the time to answer.
      if (steady_ms() - began < kUnansweredMs)
        return fail(Errc::kCancelled, "stopped waiting for the server at " + server);
      return fail(Error{Errc::kCancelled, 0, "the server at " + server + " does not answer",
                        Cause::kOther, server});
    }
    const std::int64_t left = end - steady_ms();
    if (ready(std::clamp<std::int64_t>(left, 0, kSliceMs))) return {};
    if (left <= 0) return lost(ETIMEDOUT);
    if (!options_.superseded || steady_ms() < silent_at) continue;
    if (options_.superseded(address_, steady_ms() - began)) return lost(ETIMEDOUT);
    silent_at = steady_ms() + kSilenceMs;
  }
}

Result<void> Connection::connect() {
  if (options_.transport != nullptr) {
    TRY_ASSIGN(stream_, options_.transport->connect(address_));
    return {};
  }
  const auto try_one = [&](int family, const sockaddr* address, socklen_t size) -> Result<void> {
    fd_ = open_unforked(
        [family] { return ::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0); });
    if (fd_ < 0) return lost(errno);
    int error = ::connect(fd_, address, size) == 0 ? 0 : errno;
    if (error == EINPROGRESS || error == EINTR) {
      TRY(wait(POLLOUT));
      socklen_t length = sizeof error;
      ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &length);
    }
    if (error != 0) return lost(error);
    return {};
  };
  if (address_.local) {
    int folder = -1;
    const auto local = local_address(address_.host, folder);
    auto done = local ? try_one(AF_UNIX, reinterpret_cast<const sockaddr*>(&*local), sizeof *local)
                      : Result<void>(fail(local.error()));
    if (folder >= 0) ::close(folder);
    return done;
  }
  const net::Address to = actual_address();
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int problem =
      ::getaddrinfo(to.host.c_str(), std::to_string(to.port).c_str(), &hints, &found);
  if (problem != 0)
    return fail(Errc::kUnreachable,
                fmt::format("'{}': {}", net::format_address(to), ::gai_strerror(problem)));
  Result<void> done = fail(Errc::kUnreachable, "'" + to.host + "' has no address");
  for (const addrinfo* a = found; a != nullptr; a = a->ai_next) {
    done = try_one(a->ai_family, a->ai_addr, a->ai_addrlen);
    if (done || done.error().code == Errc::kCancelled) break;
  }
  ::freeaddrinfo(found);
  TRY(done);
  const int yes = 1;
  ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  set_keep_alive(fd_, options_.keep_alive);
  return {};
}

Result<void> Connection::begin_tls() {
  // The near end of a port forward, given as the bootstrap address, has its broker's certificate.
  const auto is_near_end = [&](const Route& r) {
    return r.bootstrap && r.actual.host == address_.host && r.actual.port == address_.port;
  };
  const auto route = std::ranges::find_if(options_.routes, is_near_end);
  tls_ =
      options_.tls->dial(route != options_.routes.end() ? route->advertised.host : address_.host);
  TRY(write_secret());
  while (!tls_->ready()) {
    TRY(read_secret());
    TRY(write_secret());
  }
  return {};
}

Result<void> Connection::ask_versions() {
  // Version 0 is the one that every broker answers.
  versions_[kafka::ApiKey::kApiVersions] = 0;
  TRY_ASSIGN(const auto told, call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest{}));
  if (told.error_code != kafka::ErrorCode::kNone)
    return fail(kafka::error_of(told.error_code, net::format_address(address_)));
  for (const auto& row : told.api_keys) {
    if (row.api_key == kafka::kGroupWarningsApiKey) offers_group_warnings_ = true;
    const wire::Api* api = kafka::find_api(row.api_key);
    if (api == nullptr) continue;
    const std::int16_t version = std::min(row.max_version, api->versions.last);
    if (version >= std::max(row.min_version, api->versions.first))
      versions_[static_cast<kafka::ApiKey>(row.api_key)] = version;
  }
  return {};
}

std::int16_t Connection::version_of(kafka::ApiKey key) const {
  const auto at = versions_.find(key);
  return at == versions_.end() ? std::int16_t{-1} : at->second;
}

Result<kafka::RequestHeader> Connection::next_header(kafka::ApiKey key) {
  const std::int16_t version = version_of(key);
  if (version < 0)
    return fail(Errc::kUnsupported, fmt::format("the server at {} does not support {}",
                                                net::format_address(address_), api_of(key).name));
  return kafka::RequestHeader{key, version, ++asked_, options_.client_id};
}

/// Slices of files are not sent here: a request has none.
Result<void> Connection::send_frame(const kafka::RequestHeader& header) {
  if (fd_ < 0 && !stream_) return lost(0);
  if (tls_) {
    if (const auto taken = tls_->send(out_.bytes.bytes()); !taken) return bad_tls(taken.error());
    TRY(write_secret());
  } else {
    TRY(write_all(out_.bytes.bytes()));
  }
  out_.bytes.shrink(kBufferKeep);
  waiting_.push_back({header.api_key, header.api_version, header.correlation_id});
  return {};
}

Result<void> Connection::write_all(Bytes left) {
  if (stream_) {
    const auto done = stream_->write(left);
    return done ? done : lost(done.error().sys_errno);
  }
  while (!left.empty()) {
    const ssize_t n = ::send(fd_, left.data(), left.size(), MSG_NOSIGNAL);
    if (n > 0) {
      left = left.subspan(static_cast<std::size_t>(n));
    } else if (errno == EAGAIN) {
      TRY(wait(POLLOUT));
    } else if (errno != EINTR) {
      return lost(errno);
    }
  }
  return {};
}

/// Sends what TLS has to say, be it ours or its own.
Result<void> Connection::write_secret() {
  secret_.clear();
  tls_->take(secret_);
  const auto written = write_all(secret_.bytes());
  secret_.shrink(kBufferKeep);
  return written;
}

/// Waits for at least a byte.
Result<void> Connection::read_some(Buffer& to, std::size_t wanted) {
  if (stream_) {
    Result<void> done;
    TRY(wait_until([&](std::int64_t ms) {
      done = stream_->read(to, ms);
      return done || done.error().sys_errno != ETIMEDOUT;
    }));
    return done ? done : lost(done.error().sys_errno);
  }
  to.make_room(std::max(kReadBytes, wanted));
  for (;;) {
    const ssize_t n = ::recv(fd_, to.end(), to.capacity() - to.size(), 0);
    if (n > 0) {
      to.set_end(to.end() + n);
      return {};
    }
    if (n == 0) return lost(0);
    if (errno == EAGAIN) {
      TRY(wait(POLLIN));
    } else if (errno != EINTR) {
      return lost(errno);
    }
  }
}

Result<void> Connection::read_secret() {
  secret_.clear();
  TRY(read_some(secret_, kSecretBytes));
  const std::size_t before = in_.size();
  const auto taken = tls_->receive(secret_.bytes(), in_);
  if (taken) return {};
  if (in_.size() == before || taken.error().code != Errc::kUnreachable)
    return bad_tls(taken.error());
  // A last reply, such as a refused login, came with the close. The next read reports the end.
  ::shutdown(fd_, SHUT_RD);
  return {};
}

Result<void> Connection::read_upto(std::size_t size) {
  while (in_.size() < size) {
    if (tls_) {
      TRY(read_secret());
    } else {
      TRY(read_some(in_, size - in_.size()));
    }
  }
  return {};
}

Result<Bytes> Connection::receive_frame(std::int16_t& version) {
  if ((fd_ < 0 && !stream_) || waiting_.empty()) return lost(0);
  drop_response();
  std::size_t size = 0;
  for (;; in_.consume_front(size)) {
    TRY(read_upto(kafka::kFrameLengthBytes));
    const auto length = load_be<std::int32_t>(in_.data());
    if (length < std::int32_t{sizeof length} || length > kReplyBytesMax) return lost(EPROTO);
    size = kafka::kFrameLengthBytes + static_cast<std::size_t>(length);
    TRY(read_upto(size));
    const auto id = load_be<std::int32_t>(in_.data() + kafka::kFrameLengthBytes);
    if (earlier_ == nullptr || id == waiting_.front().correlation_id) break;
    earlier_->append(in_.bytes().first(size));
  }
  in_used_ = size;
  const Asked asked = waiting_.front();
  waiting_.pop_front();
  version = asked.version;
  TRY_ASSIGN(const kafka::Response response,
             kafka::read_response(in_.bytes().first(size).subspan(kafka::kFrameLengthBytes),
                                  asked.key, asked.version));
  if (response.correlation_id != asked.correlation_id) return lost(EPROTO);
  return response.body;
}

}  // namespace spool::client
