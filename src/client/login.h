#pragma once
/// Logging in to a server of a cluster, by SASL.

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "client/token_source.h"

namespace spool::client {

class Connection;

struct TokenLogin {
  TokenSource source;
  std::string extensions;  ///< each NAME=VALUE and a byte 1
};

struct Login {
  std::string mechanism;  ///< as Kafka calls it; see knows_mechanism()
  std::string user;
  std::string password;
  std::optional<TokenLogin> bearer = {};  ///< for OAUTHBEARER
};

/// PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512.
[[nodiscard]] bool knows_mechanism(std::string_view name);

/// MSK rejects logins above its rate limit with the error code of wrong credentials, so only the
/// broker's message tells the two apart.
[[nodiscard]] bool is_login_throttled(std::string_view reply);
/// The Error::subject of such a login.
inline constexpr std::string_view kLoginThrottled = "login rate";

/// Comes right after ApiVersions. Returns the session's lifetime in milliseconds; 0 for no limit.
/// Errc::kLoginRefused if the broker or the issuer refuses, Errc::kUnreachable if a retry may work.
[[nodiscard]] Result<std::int64_t> log_in(Connection& server, const Login& login,
                                          const std::function<bool()>& give_up);

/// The hint for a refused password.
inline constexpr std::string_view kPasswordHint =
    "check sasl.username and sasl.password, or sasl.jaas.config";

}  // namespace spool::client
