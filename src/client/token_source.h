#pragma once
/// OAuth bearer tokens for brokers and schema registries. All connections of a process share one
/// token for each source, and get a new one before it expires.

#include <compare>
#include <cstdint>
#include <functional>
#include <string>

#include "base/result.h"
#include "client/jwt_assertion.h"
#include "net/msk_token.h"
#include "net/secret_command.h"

namespace spool::client {

struct TokenSource {
  enum class Kind : std::uint8_t { kOidc, kFile, kCommand, kMsk };
  Kind kind = Kind::kOidc;
  std::string place;  ///< the issuer's URL, the file or the command
  std::int64_t timeout_ms = 10'000;

  // For an issuer.
  std::string client_id;
  std::string client_secret;
  /// The grant itself, or a replacement for the client's secret (RFC 7523).
  enum class AssertionUse : std::uint8_t { kNone, kGrant, kClient };
  AssertionUse assertion_use = AssertionUse::kNone;
  JwtAssertion assertion;
  std::string scope;
  std::string audience;
  std::string ca_location;  ///< a file or a directory
  std::string ca_pem;
  std::int64_t backoff_ms = 100;   ///< before the first retry; it then doubles
  std::int64_t retry_ms = 10'000;  ///< how long a failing issuer is retried

  net::SecretVariables variables;  ///< for the command
  net::MskLogin msk;

  auto operator<=>(const TokenSource&) const = default;

  /// Errc::kLoginRefused if the issuer refuses the client, else Errc::kUnreachable; neither names a
  /// secret. `give_up` may be empty. `age_ms` gets how long the token was cached. Any thread.
  [[nodiscard]] Result<std::string> token(const std::function<bool()>& give_up,
                                          std::int64_t* age_ms = nullptr) const;
  /// After a server has refused the token: the next one is fetched anew.
  void forget(const std::string& refused) const;
};

}  // namespace spool::client
