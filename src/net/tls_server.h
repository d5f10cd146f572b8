#pragma once
/// The certificate, trusted CAs and algorithms of a TLS listener.

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"

namespace spool::net {

class TlsStream;

enum class ClientAuth : std::uint8_t { kNone, kRequested, kRequired };

/// Files are PEM, PKCS12 or JKS, recognized by content.
struct TlsServerOptions {
  std::string keystore = {};  ///< a file with the certificate chain, and usually the key
  std::string keystore_password = {};
  std::string key_file = {};      ///< empty: the key is in the keystore
  std::string key_password = {};  ///< empty: the keystore's
  std::string truststore = {};    ///< a file with the only CAs that client certificates may have
  std::string truststore_password = {};
  /// PEM text, used instead of the corresponding file.
  std::string certificate_pem = {}, key_pem = {}, truststore_pem = {};
  ClientAuth client_auth = ClientAuth::kNone;
  std::string protocols = {};  ///< ssl.enabled.protocols; empty: TLSv1.2,TLSv1.3
  std::string ciphers = {};    ///< ssl.cipher.suites; empty: AEAD with forward secrecy
};

/// Thread-safe.
class TlsServer {
 public:
  /// Errc::kUsage names the file or setting that cannot be used.
  [[nodiscard]] static Result<std::shared_ptr<TlsServer>> load(const TlsServerOptions& options);
  virtual ~TlsServer() = default;

  /// Reads the files again and returns whether new connections now get different ones. After an
  /// error the previous files stay in use. Cheap if nothing changed, so it may be polled.
  [[nodiscard]] virtual Result<bool> reload() = 0;
  /// When the certificate expires, in seconds since 1970.
  [[nodiscard]] virtual std::int64_t expiry() = 0;
  /// Starts the server's side of a connection on a non-blocking socket, which it borrows.
  [[nodiscard]] virtual std::unique_ptr<TlsStream> accept(int fd) = 0;
};

}  // namespace spool::net
