#pragma once
/// S3 settings and credentials, from the AWS chain.

#include <functional>
#include <string>

#include "net/aws_profile.h"

namespace spool::tier {

inline constexpr const char* kS3DefaultRegion = "us-east-1";

struct AwsConfig : net::AwsCredentials {
  std::string region;
  bool region_from_config_file = false;
  std::string endpoint;  ///< without a trailing slash; empty for AWS
  std::string ca_bundle;
  int max_attempts = 5;
  int timeout_ms = 60'000;  ///< for an attempt that makes no progress

  /// The URL to which "/KEY" is appended.
  [[nodiscard]] std::string bucket_url(const std::string& bucket) const;
};

/// All but the credentials.
[[nodiscard]] Result<AwsConfig> load_aws_place(const net::AwsVariables& variable);
/// May block to renew credentials. Fails as net::AwsProfile::credentials() does.
[[nodiscard]] Result<AwsConfig> load_aws_config(const net::AwsVariables& variable,
                                                const std::function<bool()>& give_up = {});

}  // namespace spool::tier
