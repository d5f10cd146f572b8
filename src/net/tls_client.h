#pragma once
/// The client side of TLS, for the connections that spool opens itself rather than through
/// librdkafka. The client verifies the server's certificate, and presents its own if it has one.

#include <memory>
#include <string>

#include "base/result.h"

namespace spool::net {

class TlsSession;

struct TlsClientOptions {
  /// A file or a folder of trusted CA certificates. If it is empty, the system's are trusted.
  std::string authorities;
  /// A file with the client's certificate and then its intermediate CAs, or empty for none.
  std::string certificate;
  std::string key;  ///< The private key's file. If it is empty, the key is in `certificate`.
  std::string key_password;
  bool verify = true;       ///< A trusted CA must have signed the server's certificate.
  bool verify_host = true;  ///< With `verify`, that certificate must also name the host.
  /// PEM text, used instead of the corresponding file.
  std::string authorities_pem, certificate_pem, key_pem;
  std::string crl;      ///< A file of certificate revocation lists.
  std::string ciphers;  ///< An OpenSSL cipher list, or IANA names separated by commas.
  std::string curves, signature_algorithms;
  bool tls13_only = false;
};

/// Returns whether `pem` has a certificate whose issuer is not in `pem`. A root is its own issuer.
[[nodiscard]] bool has_partial_chain(const std::string& pem);

/// Holds the loaded certificates and settings, and makes a session for each connection. It is
/// thread-safe.
class TlsClient {
 public:
  /// Reads the files of `options`. Fails with Errc::kUsage, and names the file or property, if one
  /// is missing, unreadable or invalid.
  [[nodiscard]] static Result<std::shared_ptr<TlsClient>> load(const TlsClientOptions& options);
  virtual ~TlsClient() = default;
  /// Returns a session whose ClientHello for `host` is ready to send. It opens no socket.
  [[nodiscard]] virtual std::unique_ptr<TlsSession> dial(const std::string& host) = 0;
};

}  // namespace spool::net
