#include "net/tls_client.h"

#include <algorithm>
#include <cstring>
#include <sstream>
#include <string_view>
#include <sys/stat.h>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
#include "net/bundled.h"
#include "net/tls_context.h"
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

Result<void> check_tls_property(const OpenSsl& o, long result, std::string_view what) {
  if (result == 1) return {};
  return fail(Errc::kUsage, fmt::format("cannot use {}: {}", what, tls_problem(o)));
}

auto pem_reader(const OpenSsl& o, const std::string& pem) {
  return std::unique_ptr<BIO, decltype(o.BIO_free)>(o.BIO_new_mem_buf(pem.c_str(), -1), o.BIO_free);
}

Result<void> set_identity(const OpenSsl& o, SSL_CTX* c, const TlsClientOptions& options) {
  if (!options.certificate_pem.empty())
    TRY(add_certificates(o, c, options.certificate_pem, CertificateUse::kOwnChain));
  else if (options.certificate.empty())
    return {};
  else if (o.SSL_CTX_use_certificate_chain_file(c, options.certificate.c_str()) != 1)
    return fail(tls_file_problem(o, options.certificate, "contains no certificate"));
  const std::string& file = options.key.empty() ? options.certificate : options.key;
  if (options.key_pem.empty() && !file.empty()) {
    if (o.SSL_CTX_use_PrivateKey_file(c, file.c_str(), SSL_FILETYPE_PEM) == 1 &&
        o.SSL_CTX_check_private_key(c) == 1)
      return {};
    return fail(tls_file_problem(
        o, file, "is not the certificate's private key, or the key password is wrong"));
  }
  return check_tls_property(o, set_private_key(o, c, options.key_pem, options.key_password) ? 1 : 0,
                            "the client's private key (check the key and ssl.key.password)");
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

Result<void> add_certificates(const OpenSsl& o, SSL_CTX* c, const std::string& pem,
                              CertificateUse use) {
  const bool trusted = use != CertificateUse::kOwnChain;
  const auto in = pem_reader(o, pem);
  std::string no_password;
  long result = 0;
  while (X509* const x = o.PEM_read_bio_X509(in.get(), nullptr, give_password, &no_password)) {
    result = trusted       ? o.X509_STORE_add_cert(o.SSL_CTX_get_cert_store(c), x)
             : result == 0 ? o.SSL_CTX_use_certificate(c, x)
                           : o.SSL_CTX_ctrl(c, SSL_CTRL_CHAIN_CERT, 1, x);
    if (use == CertificateUse::kTrustedAndNamed) o.SSL_CTX_add_client_CA(c, x);
    o.X509_free(x);
    if (result != 1) break;
  }
  TRY(check_tls_property(o, result, trusted ? "the CA certificates" : "the certificate"));
  o.ERR_clear_error();  // reaching the end of the text counts as an error
  // As in Java, each of them is a trust anchor, even if it is not a root.
  if (trusted) o.X509_STORE_set_flags(o.SSL_CTX_get_cert_store(c), X509_V_FLAG_PARTIAL_CHAIN);
  return {};
}

bool has_partial_chain(const std::string& pem) {
  if (pem.empty() || !load_openssl()) return false;
  const OpenSsl& o = **load_openssl();
  const auto in = pem_reader(o, pem);
  std::string no_password;
  std::vector<std::unique_ptr<X509, decltype(o.X509_free)>> all;
  while (X509* const x = o.PEM_read_bio_X509(in.get(), nullptr, give_password, &no_password))
    all.emplace_back(x, o.X509_free);
  const bool partial = std::ranges::any_of(all, [&](const auto& subject) {
    return std::ranges::none_of(all, [&](const auto& issuer) {
      return o.X509_check_issued(issuer.get(), subject.get()) == X509_V_OK;
    });
  });
  o.ERR_clear_error();
  return partial;
}

bool set_private_key(const OpenSsl& o, SSL_CTX* c, const std::string& pem, std::string password) {
  EVP_PKEY* const key =
      o.PEM_read_bio_PrivateKey(pem_reader(o, pem).get(), nullptr, give_password, &password);
  const bool used = key != nullptr && o.SSL_CTX_use_PrivateKey(c, key) == 1;
  o.EVP_PKEY_free(key);
  return used && o.SSL_CTX_check_private_key(c) == 1;
}

Result<void> set_algorithms(const OpenSsl& o, SSL_CTX* c, TlsClientOptions options) {
  if (options.ciphers.starts_with("TLS_")) {
    // Java has one list of IANA names; OpenSSL has one list for each TLS version.
    std::istringstream names(std::exchange(options.ciphers, {}));
    std::string tls13;
    for (std::string name; std::getline(names >> std::ws, name, ',');) {
      name = o.OPENSSL_cipher_name(name.substr(0, name.find(' ')).c_str());
      std::string& list = name.starts_with("TLS_") ? tls13 : options.ciphers;
      if (name != "(NONE)") list += (list.empty() ? "" : ":") + name;
    }
    if (tls13.empty() && options.ciphers.empty())
      return fail(Errc::kUsage, "ssl.cipher.suites names no cipher suite that OpenSSL supports");
    TRY(check_tls_property(o, o.SSL_CTX_set_ciphersuites(c, tls13.c_str()), "ssl.cipher.suites"));
    if (tls13.empty()) o.SSL_CTX_ctrl(c, SSL_CTRL_SET_MAX_PROTO_VERSION, TLS1_2_VERSION, nullptr);
    if (options.ciphers.empty()) options.tls13_only = true;
  }
  CHECK(o.SSL_CTX_ctrl(c, SSL_CTRL_SET_MIN_PROTO_VERSION,
                       options.tls13_only ? TLS1_3_VERSION : TLS1_2_VERSION, nullptr) == 1);
  if (!options.ciphers.empty())
    TRY(check_tls_property(o, o.SSL_CTX_set_cipher_list(c, options.ciphers.c_str()),
                           "ssl.cipher.suites"));
  const auto set_list = [&](int command, std::string& list, std::string_view name) {
    return check_tls_property(o, list.empty() ? 1 : o.SSL_CTX_ctrl(c, command, 0, list.data()),
                              name);
  };
  TRY(set_list(SSL_CTRL_SET_GROUPS_LIST, options.curves, "ssl.curves.list"));
  return set_list(SSL_CTRL_SET_SIGALGS_LIST, options.signature_algorithms, "ssl.sigalgs.list");
}

Result<std::shared_ptr<TlsClient>> TlsClient::load(const TlsClientOptions& options) {
  TRY_ASSIGN(const OpenSsl* library, load_openssl());
  const OpenSsl& o = *library;
  o.ERR_clear_error();
  ClientContext context(o.SSL_CTX_new(o.TLS_method()), o.SSL_CTX_free);
  // Once librdkafka has tried to load a provider, OpenSSL no longer falls back on its default one.
  if (context == nullptr)
    return fail(Errc::kUnsupported, "OpenSSL offers no TLS: " + tls_problem(o));
  SSL_CTX* const c = context.get();
  TRY(set_algorithms(o, c, options));
  o.SSL_CTX_set_verify(c, options.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  o.SSL_CTX_set_default_passwd_cb(c, give_password);
  o.SSL_CTX_set_default_passwd_cb_userdata(
      c, const_cast<std::string*>(&options.key_password));  // NOLINT: only read, and only here
  const auto flaw = [&o](const std::string& file, std::string_view what) {
    return fail(tls_file_problem(o, file, what));
  };
  const std::string authorities = !options.authorities.empty() || environment_names_cas()
                                      ? options.authorities
                                      : ca_file_for(reinterpret_cast<void*>(o.SSL_CTX_new));
  if (!options.authorities_pem.empty())
    TRY(add_certificates(o, c, options.authorities_pem, CertificateUse::kTrusted));
  else if (authorities.empty())
    CHECK(o.SSL_CTX_set_default_verify_paths(c) == 1);
  else if ((is_folder(authorities) ? o.SSL_CTX_load_verify_dir(c, authorities.c_str())
                                   : o.SSL_CTX_load_verify_file(c, authorities.c_str())) != 1)
    return flaw(authorities, "contains no CA certificate");
  if (!options.crl.empty()) {
    if (o.SSL_CTX_load_verify_file(c, options.crl.c_str()) != 1)
      return flaw(options.crl, "contains no certificate revocation list");
    o.X509_STORE_set_flags(o.SSL_CTX_get_cert_store(c), X509_V_FLAG_CRL_CHECK);
  }
  TRY(set_identity(o, c, options));
  o.SSL_CTX_set_default_passwd_cb_userdata(c, nullptr);
  o.SSL_CTX_set_default_passwd_cb(c, nullptr);
  return std::shared_ptr<TlsClient>(
      std::make_shared<Files>(o, std::move(context), options.verify && options.verify_host));
}

}  // namespace spool::net
