#pragma once
/// S3 settings from the environment and the shared credentials file. No other source is consulted.

#include <functional>
#include <string>

#include "base/result.h"

namespace spool::tier {

struct AwsConfig {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;
  std::string region;
  std::string endpoint;  ///< without a trailing slash; empty for AWS
  std::string ca_bundle;
  int max_attempts = 5;
  int timeout_ms = 60'000;  ///< for an attempt that makes no progress

  /// The URL to which "/KEY" is appended.
  [[nodiscard]] std::string bucket_url(const std::string& bucket) const;
};

/// `variable` returns an environment variable, or "" if it is unset. Variables take precedence
/// over the file. Errc::kUnreachable without credentials, Errc::kUsage for an invalid value.
[[nodiscard]] Result<AwsConfig> load_aws_config(
    const std::function<std::string(const char* name)>& variable);

}  // namespace spool::tier
