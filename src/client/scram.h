#pragma once
/// SCRAM (RFC 5802, RFC 7677) as a client: a login that does not send the password, and by which
/// the server proves that it knows it, too.
///
///     first() -> server's first -> last() -> server's last -> check()

#include <string>
#include <string_view>

#include "base/result.h"
#include "net/openssl.h"
#include "security/scram.h"

namespace spool::client {

/// For one login.
class Scram {
 public:
  using Hash = security::ScramMechanism;
  /// `nonce`: printable, without commas, and never used before.
  Scram(const net::OpenSsl& o, Hash hash, std::string_view user, std::string password,
        std::string nonce);

  [[nodiscard]] std::string first() const;
  /// Errc::kDenied for what is no such message, or answers another one.
  [[nodiscard]] Result<std::string> last(std::string_view server_first);
  /// Errc::kDenied when the server does not know the password.
  [[nodiscard]] Result<void> check(std::string_view server_last) const;

  [[nodiscard]] static std::string new_nonce(const net::OpenSsl& o);

 private:
  const security::ScramCrypto crypto_;
  const std::string password_;
  const std::string nonce_;
  const std::string bare_;  ///< the first message without its head
  std::string proof_;       ///< that the server is to give
};

}  // namespace spool::client
