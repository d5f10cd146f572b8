#pragma once
/// OAUTHBEARER tokens for Amazon MSK's IAM authentication.

#include <cstdint>
#include <functional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "net/aws_profile.h"

namespace spool::net {

struct MskLogin {
  std::string broker_host;
  std::string region;   ///< if empty, from the host name, or else from the AWS settings
  std::string profile;  ///< if set, credentials in the environment are ignored
  AwsRole role;  ///< if it has an ARN; with a profile, only if that fails, as in AWS's library
  bool fall_back = false;  ///< to the default chain, if the profile and the role fail

  auto operator<=>(const MskLogin&) const = default;
};

struct MskToken {
  std::string token;
  std::int64_t lifetime_ms;  ///< 15 minutes, or less if the credentials expire sooner
};

/// Signs with the credentials of the AWS chain, and may block to renew them. Errc::kUnreachable
/// without credentials or a region, Errc::kUsage for an invalid setting, Errc::kCancelled once
/// `give_up`, which may be empty, is true. Any thread.
[[nodiscard]] Result<MskToken> msk_token(const MskLogin& login,
                                         const std::function<bool()>& give_up);

/// The token of AWS's Python signer, except for its User-Agent.
[[nodiscard]] Result<MskToken> sign_msk_token(const AwsCredentials& keys, const std::string& region,
                                              TimestampMs now);

/// Empty unless `host` is an MSK host name.
[[nodiscard]] std::string msk_host_region(const std::string& host);

}  // namespace spool::net
