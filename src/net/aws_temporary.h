#pragma once
/// Sources of temporary AWS credentials, with one cache for the whole process. Thread-safe.
/// Failures are Errc::kUnreachable, or Errc::kCancelled once `give_up`, which may be empty, is
/// true.

#include <functional>
#include <string>

#include "net/aws_endpoint.h"
#include "net/aws_profile.h"

namespace spool::net {

/// Runs a profile's credential_process.
[[nodiscard]] Result<AwsCredentials> aws_process_credentials(const std::string& command,
                                                             const std::function<bool()>& give_up);

/// Asks a container's agent, or an instance's metadata service (IMDSv2).
[[nodiscard]] Result<AwsCredentials> aws_endpoint_credentials(
    const AwsCredentialsEndpoint& endpoint, const std::function<bool()>& give_up);

struct AwsWebIdentity {
  std::string token_file;  ///< read for each renewal
  std::string role_arn;
  std::string session_name;
  std::string endpoint;
  std::string ca_bundle;
};

/// Calls AssumeRoleWithWebIdentity.
[[nodiscard]] Result<AwsCredentials> aws_web_identity_credentials(
    const AwsWebIdentity& identity, const std::function<bool()>& give_up);

struct AwsAssumeRole {
  AwsRole role;
  std::string endpoint;
  std::string ca_bundle;
};

/// Calls AssumeRole, signed with the credentials that `caller` returns for each renewal.
[[nodiscard]] Result<AwsCredentials> aws_role_credentials(
    const AwsAssumeRole& call, const std::function<Result<AwsCredentials>()>& caller,
    const std::function<bool()>& give_up);

}  // namespace spool::net
