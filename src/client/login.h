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

/// Before anything else is asked but for what the server speaks. Errc::kUnreachable says why it
/// does not let us in. Returns the milliseconds for which a token lets us in; 0 for no limit.
[[nodiscard]] Result<std::int64_t> log_in(Connection& server, const Login& login,
                                          const std::function<bool()>& give_up);

}  // namespace spool::client
