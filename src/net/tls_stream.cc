#include "net/tls_stream.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "net/tls_session.h"
#include "net/x500_name.h"

namespace spool::net {
namespace {

/// Bytes per system call: many records, but few enough to stay in the L2 cache between copies.
constexpr std::size_t kTlsChunkBytes = std::size_t{256} << 10;
/// Replies never fill this. Answers to key updates could, if the client did not read them.
constexpr std::size_t kTlsBacklogBytesMax = 4 * kTlsChunkBytes;

/// Empty whenever the thread turns to another connection.
struct TlsScratch {
  Buffer plain{kTlsChunkBytes};
  Buffer incoming{kTlsChunkBytes};
  Buffer outgoing;
};

TlsScratch& tls_scratch() {
  thread_local TlsScratch scratch;
  return scratch;
}

class SocketStream final : public TlsStream {
 public:
  SocketStream(const OpenSsl& o, std::shared_ptr<SSL_CTX> context, int fd)
      : o_(o), context_(std::move(context)), ssl_(o.SSL_new(context_.get()), o.SSL_free), fd_(fd) {
    static const BIO_METHOD* const method = make_method(o);
    bio_ = o.BIO_new(method);
    CHECK(ssl_ != nullptr && bio_ != nullptr);
    o.BIO_set_data(bio_, this);
    o.BIO_set_init(bio_, 1);
    o.SSL_set_bio(ssl_.get(), bio_, bio_);
    o.SSL_set_accept_state(ssl_.get());
  }
  SocketStream(const SocketStream&) = delete;
  SocketStream& operator=(const SocketStream&) = delete;

  ~SocketStream() override {
    if (ready_ && !failed_) o_.SSL_shutdown(ssl_.get());
    (void)send_from(backlog_.bytes());  // close_notify, or the alert that explains a failure
    o_.ERR_clear_error();
  }

  Result<Read> read(Buffer& plain, std::size_t bytes_max) override {
    std::byte* const data = tls_scratch().incoming.data();
    const ssize_t n = ::recv(fd_, data, std::min(bytes_max, kTlsChunkBytes), 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return Read::kNothing;
    if (n <= 0 && started_ && !ready_)
      return fail(Errc::kDenied,
                  "the client disconnected during the TLS handshake; it may not trust the broker's "
                  "certificate");
    if (n <= 0) return Read::kEnded;
    unread_ = {data, static_cast<std::size_t>(n)};
    if (!std::exchange(started_, true) && data[0] != std::byte{SSL3_RT_HANDSHAKE})
      return fail(Errc::kDenied,
                  "the client sent plaintext, but this listener uses TLS; set the client's "
                  "security.protocol to SSL or SASL_SSL");
    return decrypt(plain);
  }

  std::size_t write(Bytes plain) override {
    Buffer& staged = tls_scratch().plain;
    const std::size_t size = std::min(plain.size(), kTlsChunkBytes - staged.size());
    staged.append(plain.first(size));
    return staged.size() < kTlsChunkBytes || flush() ? size : 0;
  }

  std::size_t write_file(int fd, std::int64_t position, std::size_t bytes) override {
    Buffer& staged = tls_scratch().plain;
    const std::size_t size = std::min(bytes, kTlsChunkBytes - staged.size());
    const ssize_t n = TEMP_FAILURE_RETRY(::pread(fd, staged.end(), size, position));
    if (n <= 0) return 0;
    staged.set_end(staged.end() + n);
    return staged.size() < kTlsChunkBytes || flush() ? static_cast<std::size_t>(n) : 0;
  }

  bool flush() override {
    TlsScratch& scratch = tls_scratch();
    if (!backlog_.empty()) {
      CHECK(scratch.plain.empty());
      backlog_.consume_front(send_from(backlog_.bytes()));
      if (backlog_.empty()) backlog_ = Buffer();
    } else if (!scratch.plain.empty()) {
      sink_ = &scratch.outgoing;
      const int size = static_cast<int>(scratch.plain.size());
      if (o_.SSL_write(ssl_.get(), scratch.plain.data(), size) != size) failed_ = true;
      sink_ = &backlog_;
      backlog_.append(scratch.outgoing.bytes().subspan(send_from(scratch.outgoing.bytes())));
      scratch.plain.clear();
      scratch.outgoing.clear();
    }
    return !failed_;
  }

  [[nodiscard]] bool backlogged() const override { return !backlog_.empty(); }
  [[nodiscard]] bool ready() const override { return ready_; }

  [[nodiscard]] std::optional<std::string> peer_subject() const override {
    const X509* const certificate = ready_ ? o_.SSL_get0_peer_certificate(ssl_.get()) : nullptr;
    if (certificate == nullptr) return std::nullopt;
    return x500_name(o_, o_.X509_get_subject_name(certificate));
  }

 private:
  /// A BIO that reads unread_ and appends to *sink_. OpenSSL's socket BIO would make two system
  /// calls per incoming record and raise SIGPIPE; its memory BIO would add a copy.
  static const BIO_METHOD* make_method(const OpenSsl& o) {
    static const auto get_data = o.BIO_get_data;
    BIO_METHOD* const method = o.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "spool");
    CHECK(method != nullptr);
    o.BIO_meth_set_read(method, [](BIO* bio, char* out, int size) {
      return static_cast<SocketStream*>(get_data(bio))->take_unread(out, size);
    });
    o.BIO_meth_set_write(method, [](BIO* bio, const char* data, int size) {
      Buffer& sink = *static_cast<SocketStream*>(get_data(bio))->sink_;
      sink.append({reinterpret_cast<const std::byte*>(data), static_cast<std::size_t>(size)});
      return size;
    });
    o.BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }

  int take_unread(char* out, int wanted) {
    if (unread_.empty()) {
      o_.BIO_set_flags(bio_, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
      return -1;
    }
    const std::size_t size = std::min(unread_.size(), static_cast<std::size_t>(wanted));
    std::memcpy(out, unread_.data(), size);
    unread_ = unread_.subspan(size);
    return static_cast<int>(size);
  }

  Result<Read> decrypt(Buffer& plain) {
    constexpr std::size_t kRoomMin = 512;
    o_.ERR_clear_error();
    o_.BIO_clear_flags(bio_, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
    int n = 0;
    do {
      plain.make_room(unread_.size() + kRoomMin);
      const std::size_t room = std::min(plain.capacity() - plain.size(), kTlsChunkBytes);
      n = o_.SSL_read(ssl_.get(), plain.end(), static_cast<int>(room));
      if (n > 0) plain.set_end(plain.end() + n);
      ready_ = ready_ || n > 0 || o_.SSL_is_init_finished(ssl_.get()) == 1;
    } while (n > 0);
    const bool drained = std::exchange(unread_, {}).empty();
    const int why = o_.SSL_get_error(ssl_.get(), n);
    if (why == SSL_ERROR_ZERO_RETURN) return Read::kEnded;
    if (backlog_.size() > kTlsBacklogBytesMax)
      return fail(Errc::kDenied, "the client does not read the broker's TLS messages");
    if (why == SSL_ERROR_WANT_READ && drained) return Read::kSome;
    failed_ = true;
    return fail(Errc::kDenied, fmt::format("TLS {}: {}", ready_ ? "error" : "handshake failed",
                                           describe_failure()));
  }

  [[nodiscard]] std::string describe_failure() const {
    if (const long verdict = o_.SSL_get_verify_result(ssl_.get()); verdict != X509_V_OK)
      return fmt::format("the client's certificate is not trusted: {}",
                         o_.X509_verify_cert_error_string(verdict));
    switch (ERR_GET_REASON(o_.ERR_peek_error())) {
      case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
        return "the client sent no certificate, but this listener requires one";
      case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
        return "the client rejected the broker's certificate: " + tls_problem(o_);
      case SSL_R_UNSUPPORTED_PROTOCOL:
        return "the client's TLS version is not in ssl.enabled.protocols";
      default:
        return tls_problem(o_);
    }
  }

  /// Returns how many bytes the socket took.
  [[nodiscard]] std::size_t send_from(Bytes bytes) {
    if (bytes.empty()) return 0;
    const ssize_t n = ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (n >= 0) return static_cast<std::size_t>(n);
    if (errno != EAGAIN && errno != EINTR) failed_ = true;
    return 0;
  }

  const OpenSsl& o_;
  const std::shared_ptr<SSL_CTX> context_;
  const std::unique_ptr<SSL, decltype(&::SSL_free)> ssl_;
  const int fd_;
  BIO* bio_ = nullptr;  ///< owned by ssl_
  Bytes unread_;
  Buffer backlog_;
  Buffer* sink_ = &backlog_;
  bool started_ = false;
  bool ready_ = false;
  bool failed_ = false;
};

}  // namespace

std::unique_ptr<TlsStream> TlsStream::accept(const OpenSsl& o, std::shared_ptr<ssl_ctx_st> context,
                                             int fd) {
  return std::make_unique<SocketStream>(o, std::move(context), fd);
}

}  // namespace spool::net
