#include "net/aws_endpoint.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <strings.h>

namespace spool::net {
namespace {

constexpr const char* kEcsAgentHost = "169.254.170.2";

/// Whether AWS's SDKs would send a container's token to `url`: over TLS, to this machine, or to the
/// agent of ECS or EKS.
bool is_container_url(const std::string& url) {
  constexpr std::string_view kHttp = "http://";
  if (!url.starts_with(kHttp)) return url.starts_with("https://");
  std::string host = url.substr(kHttp.size(), url.find('/', kHttp.size()) - kHttp.size());
  if (const std::size_t colon = host.find_last_not_of("0123456789");
      colon != std::string::npos && host[colon] == ':')
    host.resize(colon);
  if (std::array<unsigned char, 4> ip{};
      ::inet_pton(AF_INET, host.c_str(), ip.data()) == 1 && ip[0] == 127)
    return true;
  return std::ranges::count(
             std::array{"localhost", "[::1]", kEcsAgentHost, "169.254.170.23", "[fd00:ec2::23]"},
             host) > 0;
}

}  // namespace

Result<std::optional<AwsCredentialsEndpoint>> aws_credentials_endpoint(
    const AwsVariables& variable) {
  using Kind = AwsCredentialsEndpoint::Kind;
  std::string url = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  // No host is contacted unless the environment names it.
  if (url.empty() && !variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").empty())
    return fail(Errc::kUsage,
                std::string("for the container's role, set AWS_CONTAINER_CREDENTIALS_FULL_URI to "
                            "http://") +
                    kEcsAgentHost + "$AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  if (!url.empty()) {
    if (!is_container_url(url))
      return fail(Errc::kUsage,
                  "AWS_CONTAINER_CREDENTIALS_FULL_URI must be an https URL, or an http URL of a "
                  "loopback address or of the ECS or EKS agent");
    return AwsCredentialsEndpoint{Kind::kContainer, url,
                                  variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
                                  variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")};
  }
  url = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT");
  if (url.empty() || ::strcasecmp(variable("AWS_EC2_METADATA_DISABLED").c_str(), "true") == 0)
    return std::nullopt;
  if (!url.starts_with("http://") && !url.starts_with("https://"))
    return fail(Errc::kUsage, "AWS_EC2_METADATA_SERVICE_ENDPOINT must be http[s]://HOST[:PORT]");
  return AwsCredentialsEndpoint{Kind::kInstance, url.substr(0, url.find_last_not_of('/') + 1)};
}

}  // namespace spool::net
