#include "net/aws_profile.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>

#include <fmt/format.h>

#include "base/decode_text.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "io/posix_fs.h"
#include "net/aws_temporary.h"

namespace spool::net {
namespace {

using AwsSection = std::map<std::string, std::string>;

std::string_view aws_trim(std::string_view text, std::string_view blanks = " \t") {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

/// The settings in the section [`kind` `name`] of an INI file; `kind` may be empty. A setting that
/// is indented under "s3 =" has the key "s3.KEY".
AwsSection aws_section(std::string_view text, std::string_view kind, std::string_view name) {
  AwsSection section;
  bool selected = false;
  std::string parent;
  std::size_t parent_indent = 0;
  while (!text.empty()) {
    const std::string_view raw = next_line(text);
    const std::string_view line = aws_trim(raw);
    const std::size_t separator = line.find_first_of("=:");
    if (line.starts_with('[')) {
      std::string_view title = aws_trim(line.substr(1, line.find(']') - 1));
      selected = title == name && (kind.empty() || (kind == "profile" && name == "default"));
      if (!kind.empty() && take_field(title) == kind) selected = aws_trim(title, " \"'") == name;
      parent.clear();
    } else if (selected && separator != line.npos && line[0] != '#' && line[0] != ';') {
      std::string key(aws_trim(line.substr(0, separator)));
      std::ranges::transform(key, key.begin(),
                             [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
      const std::string_view value = aws_trim(line.substr(separator + 1));
      const std::size_t indent = raw.find_first_not_of(" \t");
      if (indent > parent_indent && !parent.empty()) {
        section[parent + key] = value;
      } else {
        section[key] = value;
        parent = value.empty() ? key + '.' : "";
        parent_indent = indent;
      }
    }
  }
  return section;
}

std::string aws_value(const AwsSection& section, const std::string& key) {
  const auto found = section.find(key);
  return found == section.end() ? "" : found->second;
}

std::string aws_first_set(std::initializer_list<std::string> values) {
  for (const std::string& value : values)
    if (!value.empty()) return value;
  return {};
}

bool aws_printable(const std::string& text, std::string_view except) {
  return std::ranges::all_of(
      text, [&](char c) { return c >= ' ' && c <= '~' && except.find(c) == except.npos; });
}

std::optional<AwsCredentials> aws_keys(const AwsSection& section) {
  AwsCredentials keys{aws_value(section, "aws_access_key_id"),
                      aws_value(section, "aws_secret_access_key"),
                      aws_value(section, "aws_session_token")};
  if (keys.access_key_id.empty() || keys.secret_access_key.empty()) return std::nullopt;
  return keys;
}

}  // namespace

std::string environment_variable(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no setenv
  return value == nullptr ? "" : value;
}

Result<> check_aws_region(const std::string& region) {
  if (region.size() > 63 || !aws_printable(region, " :/@?#.\\%"))
    return fail(Errc::kUsage, fmt::format("invalid AWS region '{}'", printable(region)));
  return {};
}

AwsProfile::AwsProfile(AwsVariables variable, const std::string& name)
    : variable_(std::move(variable)),
      use_environment_(name.empty()),
      name_(aws_first_set(
          {name, variable_("AWS_PROFILE"), variable_("AWS_DEFAULT_PROFILE"), "default"})),
      credentials_path_(
          aws_first_set({variable_("AWS_SHARED_CREDENTIALS_FILE"), "~/.aws/credentials"})),
      config_path_(aws_first_set({variable_("AWS_CONFIG_FILE"), "~/.aws/config"})) {
  const auto read = [&](std::string& path) -> std::string {
    if (const std::string home = variable_("HOME"); path.starts_with("~/")) {
      if (home.empty()) return {};
      path.replace(0, 1, home);
    }
    Result<std::string> text = read_file(posix_fs(), path, std::size_t{1} << 20);
    if (text) text = decode_text(*text, path);
    if (!text && text.error().code != Errc::kNotFound) unreadable_ = text.error();
    return text.value_or("");
  };
  const std::string config = read(config_path_);
  config_ = aws_section(config, "profile", name_);
  credentials_ = aws_section(read(credentials_path_), "", name_);
  if (const std::string services = setting("services"); !services.empty())
    services_ = aws_section(config, "services", services);
}

std::string AwsProfile::setting(const std::string& key) const {
  return aws_first_set({aws_value(credentials_, key), aws_value(config_, key)});
}

std::string AwsProfile::setting(const char* variable, const std::string& key) const {
  return aws_first_set({use_environment_ ? variable_(variable) : "", setting(key)});
}

Result<std::string> AwsProfile::region(const std::string& fallback) const {
  std::string region = aws_first_set(
      {variable_("AWS_REGION"), variable_("AWS_DEFAULT_REGION"), setting("region"), fallback});
  TRY(check_aws_region(region));
  return region;
}

bool AwsProfile::region_from_config_file() const {
  return !setting("region").empty() && aws_value(credentials_, "region").empty() &&
         variable_("AWS_REGION").empty() && variable_("AWS_DEFAULT_REGION").empty();
}

Result<std::string> AwsProfile::endpoint(const std::string& service) const {
  const std::string upper = service == "s3" ? "S3" : "STS";
  std::string url = aws_first_set(
      {variable_(("AWS_ENDPOINT_URL_" + upper).c_str()), variable_("AWS_ENDPOINT_URL"),
       aws_value(credentials_, "endpoint_url"), aws_value(services_, service + ".endpoint_url"),
       aws_value(config_, "endpoint_url")});
  while (url.size() > 1 && url.ends_with('/'))
    url.pop_back();
  if (!url.empty() &&
      !((url.starts_with("http://") || url.starts_with("https://")) && aws_printable(url, " @?#")))
    return fail(Errc::kUsage, fmt::format("invalid {} endpoint: AWS_ENDPOINT_URL must be "
                                          "http[s]://HOST[:PORT][/PATH], as must endpoint_url",
                                          upper));
  return url;
}

Result<std::string> AwsProfile::sts_endpoint(const std::string& region) const {
  if (auto url = endpoint("sts"); !url || !url->empty()) return url;
  if (region == "aws-global") return "https://sts.amazonaws.com";
  return fmt::format("https://sts.{}.amazonaws.com{}", region,
                     region.starts_with("cn-") ? ".cn" : "");
}

std::string AwsProfile::ca_bundle() const {
  return aws_first_set({variable_("AWS_CA_BUNDLE"), setting("ca_bundle")});
}

Result<AwsCredentials> AwsProfile::web_identity(const Request& request) const {
  AwsWebIdentity identity;
  identity.token_file = setting("AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file");
  identity.role_arn = setting("AWS_ROLE_ARN", "role_arn");
  if (identity.role_arn.empty())
    return fail(Errc::kUnreachable,
                "incomplete AWS credentials: a web identity token needs AWS_ROLE_ARN or role_arn");
  identity.session_name =
      aws_first_set({setting("AWS_ROLE_SESSION_NAME", "role_session_name"), "spool"});
  identity.ca_bundle = ca_bundle();
  TRY_ASSIGN(const std::string name, region(request.default_region));
  TRY_ASSIGN(identity.endpoint, sts_endpoint(name));
  return aws_web_identity_credentials(identity, request.give_up);
}

Result<AwsCredentials> AwsProfile::assume(const AwsRole& role, const Request& request) const {
  AwsAssumeRole call{role, "", ca_bundle()};
  call.role.sts_region = aws_first_set({role.sts_region, request.default_region});
  TRY(check_aws_region(call.role.sts_region));
  TRY_ASSIGN(call.endpoint, sts_endpoint(call.role.sts_region));
  if (call.role.sts_region == "aws-global") call.role.sts_region = "us-east-1";
  const auto caller = [&]() -> Result<AwsCredentials> {
    return role.keys.access_key_id.empty() ? credentials(request) : role.keys;
  };
  return aws_role_credentials(call, caller, request.give_up);
}

Result<AwsCredentials> AwsProfile::select(const Request& request) const {
  if (use_environment_) {
    AwsCredentials keys{variable_("AWS_ACCESS_KEY_ID"), variable_("AWS_SECRET_ACCESS_KEY"),
                        variable_("AWS_SESSION_TOKEN")};
    if (keys.access_key_id.empty() != keys.secret_access_key.empty())
      return fail(Errc::kUnreachable, "incomplete AWS credentials",
                  {"set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"});
    if (!keys.access_key_id.empty()) return keys;
  }
  const std::optional<AwsCredentials> file_keys = aws_keys(credentials_);
  if (file_keys && request.prefer_file_keys) return *file_keys;

  const auto unsupported = [&](const char* key) {
    return fail(Errc::kUnreachable,
                fmt::format("AWS profile '{0}' sets {1}, which spool does not support",
                            printable(name_), key),
                {fmt::format("use another profile with 'credential_process = aws configure "
                             "export-credentials --format process --profile {}'",
                             printable(name_))});
  };
  if (!setting("role_arn").empty() && setting("web_identity_token_file").empty())
    return unsupported("role_arn");
  if (!setting("AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file").empty())
    return web_identity(request);
  for (const char* key : {"sso_account_id", "sso_role_name"})
    if (!setting(key).empty()) return unsupported(key);
  if (file_keys) return *file_keys;
  if (unreadable_)
    return fail(Errc::kUnreachable, "cannot load AWS credentials: " + unreadable_->message());
  if (!setting("login_session").empty()) return unsupported("login_session");
  if (const std::string command = setting("credential_process"); !command.empty())
    return aws_process_credentials(command, request.give_up);
  if (const std::optional<AwsCredentials> keys = aws_keys(config_)) return *keys;
  for (const char* key : {"sso_session", "sso_start_url"})
    if (!setting(key).empty()) return unsupported(key);
  // A misspelled profile must not fall back to the machine's role.
  if (use_environment_ && (name_ == "default" || !config_.empty() || !credentials_.empty())) {
    TRY_ASSIGN(const auto endpoint, aws_credentials_endpoint(variable_));
    if (endpoint) return aws_endpoint_credentials(*endpoint, request.give_up);
  }
  return fail(
      Errc::kUnreachable,
      fmt::format("no AWS credentials: {}add the keys to profile '{}' in '{}', or set its "
                  "credential_process in '{}'",
                  use_environment_ ? "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or " : "",
                  printable(name_), printable(credentials_path_), printable(config_path_)));
}

Result<AwsCredentials> AwsProfile::credentials(const Request& request) const {
  TRY_ASSIGN(AwsCredentials keys, select(request));
  if (!aws_printable(keys.access_key_id + keys.session_token, ""))
    return fail(Errc::kUsage, "the AWS access key ID or session token has an invalid character");
  return keys;
}

}  // namespace spool::net
