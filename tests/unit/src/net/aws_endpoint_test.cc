#include "net/aws_endpoint.h"

#include <gtest/gtest.h>

namespace spool::net {
namespace {

using AwsEnvironment = std::map<std::string, std::string>;

/// The URL, "none" or "invalid". No request is sent.
std::string endpoint_in(AwsEnvironment environment) {
  const auto found = aws_credentials_endpoint([&](const char* name) { return environment[name]; });
  if (!found) return "invalid";
  return found->value_or(AwsCredentialsEndpoint{.url = "none"}).url;
}

TEST(AwsEndpointTest, HasNoDefault) {
  EXPECT_EQ(endpoint_in({}), "none");
  EXPECT_EQ(endpoint_in({{"AWS_EC2_METADATA_DISABLED", "false"},
                         {"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "IPv6"},
                         {"AWS_CONTAINER_AUTHORIZATION_TOKEN", "t"}}),
            "none");
}

TEST(AwsEndpointTest, InstanceMetadataCanBeDisabled) {
  const std::string name = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
  EXPECT_EQ(endpoint_in({{name, "http://127.0.0.1:1/"}}), "http://127.0.0.1:1");
  EXPECT_EQ(endpoint_in({{name, "http://127.0.0.1:1"}, {"AWS_EC2_METADATA_DISABLED", "True"}}),
            "none");
  EXPECT_EQ(endpoint_in({{name, "127.0.0.1:1"}}), "invalid");
}

TEST(AwsEndpointTest, AContainerNeedsTlsOrALocalAgent) {
  const std::string name = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
  for (const char* url : {"http://127.0.0.2:80/a", "http://localhost", "http://[::1]:1/",
                          "http://[::1]/", "https://agent.invalid/"})
    EXPECT_EQ(endpoint_in({{name, url}}), url);
  for (const char* url : {"http://", "http://agent.invalid/", "http://127.0.0.1.invalid/",
                          "http://localhost:1@agent.invalid/", "localhost"})
    EXPECT_EQ(endpoint_in({{name, url}}), "invalid") << url;
}

TEST(AwsEndpointTest, ARelativeUriNamesNoHost) {
  EXPECT_EQ(endpoint_in({{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/credentials/x"}}),
            "invalid");
}

}  // namespace
}  // namespace spool::net
