#include "tier/aws_config.h"

#include <algorithm>
#include <cctype>
#include <map>

#include <fmt/format.h>

#include "base/decode_text.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "io/posix_fs.h"

namespace spool::tier {
namespace {

using AwsProfile = std::map<std::string, std::string>;

std::string_view trim_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

/// The settings in the section [`name`] of an INI file.
Result<AwsProfile> read_aws_profile(const std::string& path, std::string_view name) {
  TRY_ASSIGN(const std::string bytes, read_file(posix_fs(), path, std::size_t{1} << 20));
  TRY_ASSIGN(const std::string text, decode_text(bytes, path));
  AwsProfile profile;
  bool selected = false;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = trim_blanks(next_line(rest));
    const std::size_t separator = line.find_first_of("=:");
    if (line.starts_with('[')) {
      selected = trim_blanks(line.substr(1, line.find(']') - 1)) == name;
    } else if (selected && separator != std::string_view::npos) {
      // A comment keeps its '#' or ';' in the key, so it matches no setting.
      std::string key(trim_blanks(line.substr(0, separator)));
      std::ranges::transform(key, key.begin(),
                             [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
      profile[key] = trim_blanks(line.substr(separator + 1));
    }
  }
  return profile;
}

std::string first_set(std::initializer_list<std::string> values) {
  for (const std::string& value : values)
    if (!value.empty()) return value;
  return {};
}

bool is_host_label(std::string_view text) {
  return text.size() <= 63 &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

Result<> check_aws_config(const AwsConfig& config) {
  const auto only = [](const std::string& text, std::string_view except) {
    return std::ranges::all_of(
        text, [&](char c) { return c >= ' ' && c <= '~' && except.find(c) == except.npos; });
  };
  if (!only(config.access_key_id + config.session_token, ""))
    return fail(Errc::kUsage, "the AWS access key ID or session token has an invalid character");
  if (config.region.size() > 63 || !only(config.region, " :/@?#.\\%"))
    return fail(Errc::kUsage, fmt::format("invalid AWS region '{}'", printable(config.region)));
  const std::string& url = config.endpoint;
  if (!url.empty() &&
      !((url.starts_with("http://") || url.starts_with("https://")) && only(url, " @?#")))
    return fail(Errc::kUsage,
                "invalid S3 endpoint: AWS_ENDPOINT_URL must be http[s]://HOST[:PORT][/PATH]");
  return {};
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

Result<AwsConfig> load_aws_config(const std::function<std::string(const char* name)>& variable) {
  AwsConfig config;
  for (const auto& [name, out] : {std::pair{"AWS_MAX_ATTEMPTS", &config.max_attempts},
                                  std::pair{"SPOOL_S3_TIMEOUT_MS", &config.timeout_ms}}) {
    const std::string text = variable(name);
    if (!text.empty() && (!number(text, *out) || *out < 1))
      return fail(Errc::kUsage,
                  fmt::format("{} must be a positive integer, not '{}'", name, printable(text)));
  }

  const std::string name = first_set({variable("AWS_PROFILE"), "default"});
  std::string path = first_set({variable("AWS_SHARED_CREDENTIALS_FILE"), "~/.aws/credentials"});
  if (const std::string home = variable("HOME"); path.starts_with("~/") && !home.empty())
    path.replace(0, 1, home);
  const Result<AwsProfile> file =
      path.starts_with("~/") ? Result<AwsProfile>() : read_aws_profile(path, name);
  AwsProfile profile = file.value_or(AwsProfile());

  config.access_key_id = variable("AWS_ACCESS_KEY_ID");
  config.secret_access_key = variable("AWS_SECRET_ACCESS_KEY");
  config.session_token = variable("AWS_SESSION_TOKEN");
  if (config.access_key_id.empty() != config.secret_access_key.empty())
    return fail(Errc::kUnreachable,
                "incomplete AWS credentials: set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if (config.access_key_id.empty()) {
    if (!file && file.error().code != Errc::kNotFound)
      return fail(Errc::kUnreachable, "cannot load AWS credentials: " + file.error().message());
    config.access_key_id = profile["aws_access_key_id"];
    config.secret_access_key = profile["aws_secret_access_key"];
    config.session_token = profile["aws_session_token"];
  }
  if (config.access_key_id.empty() || config.secret_access_key.empty())
    return fail(Errc::kUnreachable,
                fmt::format("no AWS credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                            "or add the keys to profile '{}' in '{}'",
                            printable(name), printable(path)));

  config.region = first_set(
      {variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"), profile["region"], "us-east-1"});
  config.endpoint = first_set(
      {variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL"), profile["endpoint_url"]});
  while (config.endpoint.size() > 1 && config.endpoint.ends_with('/'))
    config.endpoint.pop_back();
  config.ca_bundle = variable("AWS_CA_BUNDLE");
  TRY(check_aws_config(config));
  return config;
}

}  // namespace spool::tier
