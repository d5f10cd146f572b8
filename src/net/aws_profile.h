#pragma once
/// The AWS credential chain and settings, for S3 and MSK. It contacts a container or instance
/// credentials endpoint only if an environment variable names it.

#include <compare>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"

namespace spool::net {

struct AwsCredentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;
  std::int64_t expires_ms = std::numeric_limits<std::int64_t>::max();  ///< since the epoch

  auto operator<=>(const AwsCredentials&) const = default;
};

struct AwsRole {
  std::string arn;
  std::string session_name;
  std::string external_id;
  std::string sts_region;
  AwsCredentials keys;  ///< that assume the role; if empty, those of the chain

  auto operator<=>(const AwsRole&) const = default;
};

/// Returns an environment variable, or "" if it is unset.
using AwsVariables = std::function<std::string(const char* name)>;
[[nodiscard]] std::string environment_variable(const char* name);

/// A snapshot of one profile in the shared credentials file and the config file. Variables take
/// precedence over the credentials file, and that over the config file.
class AwsProfile {
 public:
  /// Without a `name`, AWS_PROFILE or AWS_DEFAULT_PROFILE selects the profile. With one,
  /// credentials and their endpoints in the environment are ignored.
  explicit AwsProfile(AwsVariables variable, const std::string& name = {});

  /// `fallback` if none is set. Errc::kUsage if it is invalid.
  [[nodiscard]] Result<std::string> region(const std::string& fallback) const;
  /// True if only the config file sets the region.
  [[nodiscard]] bool region_from_config_file() const;
  /// For "s3" or "sts"; without a trailing slash, and empty for AWS. Errc::kUsage if it is invalid.
  [[nodiscard]] Result<std::string> endpoint(const std::string& service) const;
  /// A file of CA certificates; empty for the system's.
  [[nodiscard]] std::string ca_bundle() const;

  struct Request {
    std::string default_region;  ///< for STS
    /// Keys in the credentials file win over a role, web identity or SSO, unlike in botocore.
    bool prefer_file_keys = false;
    std::function<bool()> give_up;  ///< may be empty
  };
  /// Temporary credentials are cached for the whole process and renewed before they expire, which
  /// blocks. Errc::kUnreachable if there are none, Errc::kUsage for an invalid setting,
  /// Errc::kCancelled. Thread-safe.
  [[nodiscard]] Result<AwsCredentials> credentials(const Request& request) const;
  /// The credentials of `role`. Caches and fails as credentials() does.
  [[nodiscard]] Result<AwsCredentials> assume(const AwsRole& role, const Request& request) const;

 private:
  using Section = std::map<std::string, std::string>;

  [[nodiscard]] std::string setting(const std::string& key) const;
  [[nodiscard]] std::string setting(const char* variable, const std::string& key) const;
  [[nodiscard]] Result<std::string> sts_endpoint(const std::string& region) const;
  [[nodiscard]] Result<AwsCredentials> select(const Request& request) const;
  [[nodiscard]] Result<AwsCredentials> web_identity(const Request& request) const;

  AwsVariables variable_;
  bool use_environment_;
  std::string name_;
  std::string credentials_path_;
  std::string config_path_;
  Section credentials_;
  Section config_;
  Section services_;
  std::optional<Error> unreadable_;  ///< matters only if the credentials depend on the files
};

/// Errc::kUsage unless `region` can be a label of a host name.
[[nodiscard]] Result<> check_aws_region(const std::string& region);

}  // namespace spool::net
