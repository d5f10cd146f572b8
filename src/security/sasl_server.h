#pragma once
/// The server side of PLAIN (RFC 4616) and SCRAM (RFC 5802, RFC 7677), without I/O.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "security/scram.h"
#include "security/state.h"

namespace spool::security {

using Passwords = std::map<std::string, std::string, std::less<>>;

/// One login attempt. An unknown user gets the same responses after the same work as a user with a
/// wrong password.
class SaslServer {
 public:
  virtual ~SaslServer() = default;

  /// Returns the response to a client's token; may take milliseconds. An error is meant for the
  /// log, not for the client. After an error or once complete(), every token is refused.
  [[nodiscard]] Result<std::string> evaluate(std::string_view token, const State& state);
  [[nodiscard]] bool complete() const { return complete_; }
  /// Only a claim until complete().
  [[nodiscard]] const std::string& user() const { return user_; }

 protected:
  [[nodiscard]] virtual Result<std::string> step(std::string_view token, const State& state) = 0;
  [[nodiscard]] Result<void> claim(std::string_view name, std::string_view authorization_id);
  [[nodiscard]] Result<void> conclude(bool verified);

 private:
  std::string user_;
  bool complete_ = false;
  bool failed_ = false;
};

/// Checks `passwords`, which must outlive the server, or the stored SCRAM verifiers if it is null.
[[nodiscard]] std::unique_ptr<SaslServer> plain_server(const Passwords* passwords);
/// The server's part of the nonce is random unless `nonce` is given.
[[nodiscard]] std::unique_ptr<SaslServer> scram_server(ScramMechanism mechanism,
                                                       std::string nonce = {});

}  // namespace spool::security
