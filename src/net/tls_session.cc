#include "net/tls_session.h"

#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>

#include "base/check.h"

namespace spool::net {

namespace {

constexpr std::size_t kTlsReadBytes = std::size_t{16} << 10;  // a TLS record

bool is_number(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> out{};
  return ::inet_pton(AF_INET, host.c_str(), out.data()) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), out.data()) == 1;
}

}  // namespace

std::string tls_problem(const OpenSsl& o) {
  const unsigned long code = o.ERR_get_error();
  o.ERR_clear_error();
  const char* reason = code == 0 ? nullptr : o.ERR_reason_error_string(code);
  return reason == nullptr ? "no reason given" : reason;
}

Error tls_file_problem(const OpenSsl& o, const std::string& file, std::string_view what) {
  const std::string problem = tls_problem(o);
  if (::access(file.c_str(), R_OK) != 0)
    return {Errc::kUsage, errno, fmt::format("cannot read '{}'", file)};
  return {Errc::kUsage, 0, fmt::format("'{}' {}: {}", file, what, problem)};
}

TlsSession::TlsSession(const OpenSsl& o, SSL_CTX* context, bool dialing)
    : o_(o), ssl_(o.SSL_new(context), o.SSL_free) {
  CHECK(ssl_ != nullptr);
  in_ = o_.BIO_new(o_.BIO_s_mem());
  out_ = o_.BIO_new(o_.BIO_s_mem());
  CHECK(in_ != nullptr && out_ != nullptr);
  o_.SSL_set_bio(ssl_.get(), in_, out_);  // which owns them now
  if (dialing)
    o_.SSL_set_connect_state(ssl_.get());
  else
    o_.SSL_set_accept_state(ssl_.get());
}

void TlsSession::expect_host(const std::string& host, bool checked) {
  if (is_number(host)) {  // which no server is told as a name
    if (checked)
      CHECK(o_.X509_VERIFY_PARAM_set1_ip_asc(o_.SSL_get0_param(ssl_.get()), host.c_str()) == 1);
    return;
  }
  std::string name = host;
  o_.SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  if (checked) CHECK(o_.SSL_set1_host(ssl_.get(), name.c_str()) == 1);
}

void TlsSession::begin() {
  o_.SSL_do_handshake(ssl_.get());
}

Result<void> TlsSession::receive(Bytes bytes, Buffer& plain) {
  o_.ERR_clear_error();
  const int size = static_cast<int>(bytes.size());
  if (size > 0 && o_.BIO_write(in_, bytes.data(), size) != size)
    return fail(Errc::kIo, "out of memory for received data");
  while (true) {
    plain.make_room(kTlsReadBytes);
    const int n = o_.SSL_read(ssl_.get(), plain.end(), static_cast<int>(kTlsReadBytes));
    if (n > 0) {
      plain.set_end(plain.end() + n);
      continue;
    }
    const int why = o_.SSL_get_error(ssl_.get(), n);
    if (why == SSL_ERROR_WANT_READ) return {};
    if (why == SSL_ERROR_ZERO_RETURN)
      return fail({Errc::kUnreachable, 0, "the peer closed the connection", Cause::kDisconnected});
    const long verdict = o_.SSL_get_verify_result(ssl_.get());
    if (verdict == X509_V_OK) return fail(Errc::kDenied, "TLS: " + tls_problem(o_));
    const bool other_name =
        verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH;
    return fail({Errc::kDenied, 0,
                 fmt::format("certificate verification failed: {}",
                             o_.X509_verify_cert_error_string(verdict)),
                 other_name ? Cause::kNameMismatch : Cause::kOther});
  }
}

Result<void> TlsSession::send(Bytes plain) {
  o_.ERR_clear_error();
  while (!plain.empty()) {
    const int n = o_.SSL_write(ssl_.get(), plain.data(), static_cast<int>(plain.size()));
    if (n <= 0) return fail(Errc::kIo, "TLS: " + tls_problem(o_));
    plain = plain.subspan(static_cast<std::size_t>(n));
  }
  return {};
}

void TlsSession::take(Buffer& bytes) {
  while (const std::size_t size = o_.BIO_ctrl_pending(out_)) {
    bytes.make_room(size);
    const int n = o_.BIO_read(out_, bytes.end(), static_cast<int>(size));
    if (n <= 0) return;
    bytes.set_end(bytes.end() + n);
  }
}

bool TlsSession::ready() const {
  return o_.SSL_is_init_finished(ssl_.get()) == 1;
}

const X509* TlsSession::certificate() const {
  return o_.SSL_get0_peer_certificate(ssl_.get());
}

}  // namespace spool::net
