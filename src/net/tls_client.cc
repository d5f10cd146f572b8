#include "net/tls_client.h"

#include <cstring>
#include <string_view>
#include <sys/stat.h>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "net/tls_session.h"

namespace spool::net {

namespace {

using ClientContext = std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)>;

/// Where OpenSSL asks for the password of a key; without one it would ask on the terminal.
int give_password(char* out, int size, int /*writing*/, void* user) {
  const auto& password = *static_cast<const std::string*>(user);
  if (password.size() > static_cast<std::size_t>(size)) return -1;
  std::memcpy(out, password.data(), password.size());
  return static_cast<int>(password.size());
}

bool is_folder(const std::string& path) {
  struct stat st{};
  return ::stat(path.c_str(), &st) == 0 && S_ISDIR(st.st_mode);
}

class Files final : public TlsClient {
 public:
  Files(const OpenSsl& o, ClientContext context, bool verify_host)
      : o_(o), context_(std::move(context)), verify_host_(verify_host) {}
  std::unique_ptr<TlsSession> dial(const std::string& host) override {
    auto out = std::make_unique<TlsSession>(o_, context_.get(), true);
    out->expect_host(host, verify_host_);
    out->begin();
    return out;
  }

 private:
  const OpenSsl& o_;
  const ClientContext context_;
  const bool verify_host_;
};

}  // namespace

Result<std::shared_ptr<TlsClient>> TlsClient::load(const TlsClientOptions& options) {
  TRY_ASSIGN(const OpenSsl* library, load_openssl());
  const OpenSsl& o = *library;
  o.ERR_clear_error();
  ClientContext context(o.SSL_CTX_new(o.TLS_method()), o.SSL_CTX_free);
  CHECK(context != nullptr);
  SSL_CTX* const c = context.get();
  CHECK(o.SSL_CTX_ctrl(c, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, nullptr) == 1);
  o.SSL_CTX_set_verify(c, options.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  o.SSL_CTX_set_default_passwd_cb(c, give_password);
  o.SSL_CTX_set_default_passwd_cb_userdata(
      c, const_cast<std::string*>(&options.key_password));  // NOLINT: only read, and only here
  const auto flaw = [&o](const std::string& file, std::string_view what) {
    return fail(tls_file_problem(o, file, what));
  };
  const std::string& authorities = options.authorities;
  if (authorities.empty())
    CHECK(o.SSL_CTX_set_default_verify_paths(c) == 1);
  else if ((is_folder(authorities) ? o.SSL_CTX_load_verify_dir(c, authorities.c_str())
                                   : o.SSL_CTX_load_verify_file(c, authorities.c_str())) != 1)
    return flaw(authorities, "contains no CA certificate");
  if (!options.certificate.empty()) {
    const std::string& key = options.key.empty() ? options.certificate : options.key;
    if (o.SSL_CTX_use_certificate_chain_file(c, options.certificate.c_str()) != 1)
      return flaw(options.certificate, "contains no certificate");
    if (o.SSL_CTX_use_PrivateKey_file(c, key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        o.SSL_CTX_check_private_key(c) != 1)
      return flaw(key, "is not the certificate's private key, or the key password is wrong");
  }
  o.SSL_CTX_set_default_passwd_cb_userdata(c, nullptr);
  o.SSL_CTX_set_default_passwd_cb(c, nullptr);
  return std::shared_ptr<TlsClient>(
      std::make_shared<Files>(o, std::move(context), options.verify && options.verify_host));
}

}  // namespace spool::net
