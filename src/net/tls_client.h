#pragma once
/// TLS to a server, as its clients talk it: who dials checks a certificate, and shows one where it
/// has one.

#include <memory>
#include <string>

#include "base/result.h"

namespace spool::net {

class TlsSession;

struct TlsClientOptions {
  std::string authorities;  ///< a file or a folder of certificates; empty: the system's
  std::string certificate;  ///< a file with ours and those between it and its authority; or empty
  std::string key;          ///< empty: in the same file
  std::string key_password;
  bool verify = true;       ///< that an authority has signed the server's
  bool verify_host = true;  ///< that it is for the host that was dialled
  /// PEM text, used instead of the corresponding file.
  std::string authorities_pem, certificate_pem, key_pem;
  std::string crl;      ///< a file of certificate revocation lists
  std::string ciphers;  ///< an OpenSSL cipher list, or IANA names separated by commas
  std::string curves, signature_algorithms;
  bool tls13_only = false;
};

/// Whether one of these certificates lacks its issuer among them. A root is its own issuer.
[[nodiscard]] bool has_partial_chain(const std::string& pem);

/// Files, read once. Thread-safe.
class TlsClient {
 public:
  /// Errc::kUsage names the file that is missing, unreadable or does not fit.
  [[nodiscard]] static Result<std::shared_ptr<TlsClient>> load(const TlsClientOptions& options);
  virtual ~TlsClient() = default;
  /// One that has its first words ready for `host`.
  [[nodiscard]] virtual std::unique_ptr<TlsSession> dial(const std::string& host) = 0;
};

}  // namespace spool::net
