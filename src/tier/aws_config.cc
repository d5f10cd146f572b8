#include "tier/aws_config.h"

#include <fmt/format.h>

#include "base/printable.h"
#include "base/text_file.h"

namespace spool::tier {
namespace {

bool is_host_label(std::string_view text) {
  return text.size() <= 63 &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

}  // namespace

std::string AwsConfig::bucket_url(const std::string& bucket) const {
  if (!endpoint.empty()) return endpoint + "/" + bucket;
  const std::string host =
      fmt::format("s3.{}.amazonaws.com{}", region, region.starts_with("cn-") ? ".cn" : "");
  // The wildcard in AWS's certificate matches only one label.
  return is_host_label(bucket) ? fmt::format("https://{}.{}", bucket, host)
                               : fmt::format("https://{}/{}", host, bucket);
}

Result<AwsConfig> load_aws_place(const net::AwsVariables& variable) {
  AwsConfig config;
  for (const auto& [name, out] : {std::pair{"AWS_MAX_ATTEMPTS", &config.max_attempts},
                                  std::pair{"SPOOL_S3_TIMEOUT_MS", &config.timeout_ms}}) {
    const std::string text = variable(name);
    if (!text.empty() && (!number(text, *out) || *out < 1))
      return fail(Errc::kUsage,
                  fmt::format("{} must be a positive integer, not '{}'", name, printable(text)));
  }

  const net::AwsProfile profile(variable);
  TRY_ASSIGN(config.region, profile.region(kS3DefaultRegion));
  config.region_from_config_file = profile.region_from_config_file();
  TRY_ASSIGN(config.endpoint, profile.endpoint("s3"));
  config.ca_bundle = profile.ca_bundle();
  return config;
}

Result<AwsConfig> load_aws_config(const net::AwsVariables& variable,
                                  const std::function<bool()>& give_up) {
  TRY_ASSIGN(AwsConfig config, load_aws_place(variable));
  // Existing stores rely on keys in the credentials file, whatever else the profile sets.
  net::AwsCredentials& keys = config;
  TRY_ASSIGN(keys, net::AwsProfile(variable).credentials({config.region, true, give_up}));
  return config;
}

}  // namespace spool::tier
