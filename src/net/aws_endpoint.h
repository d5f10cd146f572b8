#pragma once
/// Finds the credentials endpoint of a container or an EC2 instance in the environment.

#include <cstdint>
#include <optional>
#include <string>

#include "net/aws_profile.h"

namespace spool::net {

struct AwsCredentialsEndpoint {
  enum class Kind : std::uint8_t { kContainer, kInstance };
  Kind kind = Kind::kContainer;
  std::string url;
  /// A container's Authorization header. The file takes precedence, and is read for each renewal.
  std::string token = {};
  std::string token_file = {};
};

/// Sends no request. Null unless a variable names an endpoint: there is no default.
/// Errc::kUsage for an invalid address.
[[nodiscard]] Result<std::optional<AwsCredentialsEndpoint>> aws_credentials_endpoint(
    const AwsVariables& variable);

}  // namespace spool::net
