#include "net/tls_server.h"

#include <algorithm>
#include <ctime>
#include <mutex>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/printable.h"
#include "io/posix_fs.h"
#include "net/keystore.h"
#include "net/tls_context.h"
#include "net/tls_session.h"
#include "net/tls_stream.h"

namespace spool::net {
namespace {

using ServerContext = std::shared_ptr<SSL_CTX>;

constexpr std::size_t kStoreFileBytesMax = std::size_t{4} << 20;
/// The CAs of a larger truststore are not named to clients: Java refuses a list of over 32 KiB.
constexpr std::size_t kNamedCaBytesMax = std::size_t{128} << 10;

/// The contents of a file or of a property.
struct StoreSource {
  std::string name;
  std::string bytes;

  bool operator==(const StoreSource&) const = default;
  [[nodiscard]] auto unusable(std::string_view why) const {
    return fail(Errc::kUsage, fmt::format("cannot use {}: {}", name, why));
  }
};

struct StoreSources {
  StoreSource certificate, key, trust;

  bool operator==(const StoreSources&) const = default;
};

Result<StoreSource> read_source(const std::string& path, const std::string& pem,
                                const char* property) {
  if (!pem.empty()) return StoreSource{property, pem};
  if (path.empty()) return StoreSource{};
  auto bytes = read_file(posix_fs(), path, kStoreFileBytesMax);
  if (!bytes) return fail(Errc::kUsage, bytes.error().message());
  return StoreSource{fmt::format("'{}'", path), std::move(*bytes)};
}

Result<Keystore> open_source(const StoreSource& source, const std::string& password) {
  auto store = read_keystore(source.bytes, password);
  if (!store) return source.unusable(store.error().message());
  return store;
}

std::vector<std::string> listed_names(std::string text) {
  std::ranges::replace(text, ',', ' ');
  std::istringstream words(text);
  std::vector<std::string> names;
  for (std::string name; words >> name;)
    names.push_back(name);
  return names;
}

Result<void> set_server_algorithms(const OpenSsl& o, SSL_CTX* c, const TlsServerOptions& options) {
  bool tls12 = options.protocols.empty();
  bool tls13 = tls12;
  for (const std::string& name : listed_names(options.protocols)) {
    if (name != "TLSv1.2" && name != "TLSv1.3")
      return fail(Errc::kUsage,
                  fmt::format("ssl.enabled.protocols: '{}' is not supported", printable(name)),
                  {"use TLSv1.2 or TLSv1.3"});
    (name == "TLSv1.2" ? tls12 : tls13) = true;
  }
  bool usable = options.ciphers.empty() && (tls12 || tls13);
  for (const std::string& name : listed_names(options.ciphers)) {
    const std::string_view known = o.OPENSSL_cipher_name(name.c_str());
    if (known == "(NONE)")
      return fail(Errc::kUsage,
                  fmt::format("ssl.cipher.suites: unknown cipher suite '{}'", printable(name)));
    usable = usable || (known.starts_with("TLS_") ? tls13 : tls12);
  }
  if (!usable)
    return fail(Errc::kUsage, "ssl.cipher.suites has no suite for any of ssl.enabled.protocols");
  TlsClientOptions algorithms;
  algorithms.ciphers = options.ciphers;
  algorithms.tls13_only = !tls12;
  if (options.ciphers.empty()) {
    // The fastest come first.
    algorithms.ciphers = "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20";
    o.SSL_CTX_set_ciphersuites(
        c, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
  }
  if (!tls13) o.SSL_CTX_ctrl(c, SSL_CTRL_SET_MAX_PROTO_VERSION, TLS1_2_VERSION, nullptr);
  o.SSL_CTX_ctrl(c, SSL_CTRL_SET_DH_AUTO, 1, nullptr);
  return set_algorithms(o, c, algorithms);
}

Result<void> set_server_identity(const OpenSsl& o, SSL_CTX* c, const TlsServerOptions& options,
                                 const StoreSources& sources) {
  const StoreSource& source = sources.certificate;
  if (source.name.empty())
    return fail(Errc::kUsage, "TLS needs a certificate",
                {"set ssl.keystore.location or --tls-cert"});
  const std::string& key_password =
      options.key_password.empty() ? options.keystore_password : options.key_password;
  TRY_ASSIGN(Keystore store, open_source(source, options.keystore_password));
  if (store.has_jks_key) {
    const auto entry = read_jks_key(source.bytes, key_password);
    if (!entry) return source.unusable(entry.error().message());
    store = *entry;
  }
  if (store.certificates.empty()) return source.unusable("it contains no certificate");
  if (const auto added = add_certificates(o, c, store.certificates, CertificateUse::kOwnChain);
      !added)
    return fail(Errc::kUsage, source.name + ": " + added.error().message());
  const StoreSource& key = sources.key.name.empty() ? source : sources.key;
  if (&key != &source) {
    TRY_ASSIGN(store, open_source(key, key_password));
  }
  if (store.key.empty()) return key.unusable("it contains no private key");
  if (set_private_key(o, c, store.key, key_password)) return {};
  return key.unusable(fmt::format("the private key does not match the certificate{}: {}",
                                  store.key.find("ENCRYPTED") == std::string::npos
                                      ? ""
                                      : ", or ssl.key.password is wrong or missing",
                                  tls_problem(o)));
}

Result<void> set_client_auth(const OpenSsl& o, SSL_CTX* c, const TlsServerOptions& options,
                             const StoreSource& trust) {
  if (trust.name.empty())
    return fail(Errc::kUsage,
                "ssl.client.auth needs ssl.truststore.location; the system's CAs are not trusted "
                "for client certificates");
  TRY_ASSIGN(const Keystore store, open_source(trust, options.truststore_password));
  if (store.certificates.empty()) return trust.unusable("it contains no certificate");
  const auto use = store.certificates.size() > kNamedCaBytesMax ? CertificateUse::kTrusted
                                                                : CertificateUse::kTrustedAndNamed;
  if (const auto added = add_certificates(o, c, store.certificates, use); !added)
    return fail(Errc::kUsage, trust.name + ": " + added.error().message());
  const bool required = options.client_auth == ClientAuth::kRequired;
  o.SSL_CTX_set_verify(c, SSL_VERIFY_PEER | (required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                       nullptr);
  return {};
}

Result<ServerContext> make_server_context(const OpenSsl& o, const TlsServerOptions& options,
                                          const StoreSources& sources) {
  o.ERR_clear_error();
  ServerContext context(o.SSL_CTX_new(o.TLS_method()), o.SSL_CTX_free);
  SSL_CTX* const c = context.get();
  if (c == nullptr) return fail(Errc::kUsage, "cannot set up TLS: " + tls_problem(o));
  // Without resumption, every connection's certificate is verified.
  o.SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                               SSL_OP_CIPHER_SERVER_PREFERENCE);
  o.SSL_CTX_set_num_tickets(c, 0);
  o.SSL_CTX_ctrl(c, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, nullptr);
  o.SSL_CTX_ctrl(c, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN, nullptr);
  TRY(set_server_algorithms(o, c, options));
  TRY(set_server_identity(o, c, options, sources));
  if (options.client_auth != ClientAuth::kNone) TRY(set_client_auth(o, c, options, sources.trust));
  return context;
}

class ReloadingServer final : public TlsServer {
 public:
  ReloadingServer(const OpenSsl& o, TlsServerOptions options)
      : o_(o), options_(std::move(options)) {}

  Result<bool> reload() override {
    const std::lock_guard reloading(reload_mutex_);
    StoreSources sources;
    TRY_ASSIGN(sources.certificate, read_source(options_.keystore, options_.certificate_pem,
                                                "ssl.keystore.certificate.chain"));
    TRY_ASSIGN(sources.key, read_source(options_.key_file, options_.key_pem, "ssl.keystore.key"));
    TRY_ASSIGN(sources.trust, read_source(options_.truststore, options_.truststore_pem,
                                          "ssl.truststore.certificates"));
    if (sources == loaded_) return false;
    TRY_ASSIGN(ServerContext context, make_server_context(o_, options_, sources));
    if (loaded_ && expired(context) && !expired(current()))
      return sources.certificate.unusable("the certificate has expired");
    loaded_ = std::move(sources);
    const std::lock_guard lock(mutex_);
    context_.swap(context);
    return true;
  }

  std::int64_t expiry() override { return certificate_expiry(o_, current().get()); }

  std::unique_ptr<TlsStream> accept(int fd) override {
    return TlsStream::accept(o_, current(), fd);
  }

 private:
  [[nodiscard]] ServerContext current() {
    const std::lock_guard lock(mutex_);
    return context_;
  }
  [[nodiscard]] bool expired(const ServerContext& c) const {
    return certificate_expiry(o_, c.get()) < std::time(nullptr);
  }

  const OpenSsl& o_;
  const TlsServerOptions options_;
  std::mutex reload_mutex_;  ///< guards loaded_
  std::optional<StoreSources> loaded_;
  std::mutex mutex_;  ///< guards context_
  ServerContext context_;
};

}  // namespace

Result<std::shared_ptr<TlsServer>> TlsServer::load(const TlsServerOptions& options) {
  TRY_ASSIGN(const OpenSsl* const o, load_openssl());
  std::shared_ptr<TlsServer> server = std::make_shared<ReloadingServer>(*o, options);
  TRY(server->reload());
  return server;
}

}  // namespace spool::net
