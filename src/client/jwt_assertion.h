#pragma once
/// The signed JWT that a client presents to an OAuth issuer (RFC 7523).

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"

namespace spool::client {

inline constexpr std::string_view kJwtBearerGrant = "urn:ietf:params:oauth:grant-type:jwt-bearer";

struct JwtAssertion {
  std::string file;  ///< holds a finished assertion; if set, the other members are unused
  std::string key_file;
  std::string key_pem;  ///< used if there is no key file
  std::string passphrase;
  bool es256 = false;         ///< otherwise RS256
  std::string template_file;  ///< a JSON object with the objects "header" and "payload"
  std::map<std::string, std::string> claims;  ///< take precedence over the template's
  std::int64_t expires_s = 300;
  std::int64_t not_before_s = 60;
  bool unique_id = false;

  auto operator<=>(const JwtAssertion&) const = default;

  /// Reads the files anew, so that they can be rotated. An error names no secret. Any thread.
  [[nodiscard]] Result<std::string> token() const;
};

}  // namespace spool::client
