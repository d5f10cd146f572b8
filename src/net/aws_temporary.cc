#include "net/aws_temporary.h"

#include <algorithm>
#include <cstring>
#include <ctime>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/percent_encoding.h"
#include "base/printable.h"
#include "io/posix_fs.h"
#include "net/aws_sigv4.h"
#include "net/credential_cache.h"
#include "net/http_client.h"
#include "net/json_members.h"
#include "net/secret_command.h"
#include "net/xml.h"

namespace spool::net {
namespace {

constexpr std::int64_t kAwsProcessTimeoutMs = 60'000;
constexpr std::int64_t kAwsRenewAheadMs = 900'000;
constexpr int kAwsAttempts = 3;
constexpr int kAwsEndpointTimeoutMs = 5'000;

/// Parses RFC 3339, ignoring fractions of a second. A time without a zone is UTC.
std::optional<std::int64_t> aws_time_ms(std::string text) {
  if (text.size() > 10 && text[10] == ' ') text[10] = 'T';
  std::tm time{};
  std::tm zone{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &time);
  if (rest != nullptr && *rest == '.') rest += std::strspn(rest, ".0123456789");
  if (rest != nullptr && *rest != 0) rest = ::strptime(rest, "%z", &zone);
  if (rest == nullptr || *rest != 0) return std::nullopt;
  return (std::int64_t{::timegm(&time)} - zone.tm_gmtoff) * 1000;
}

/// All sources use the same field names, except for the session token.
Result<AwsCredentials> aws_returned_keys(const std::function<std::string(const char*)>& field,
                                         const char* token = "SessionToken") {
  AwsCredentials keys{field("AccessKeyId"), field("SecretAccessKey"), field(token)};
  if (keys.access_key_id.empty() || keys.secret_access_key.empty())
    return fail(Errc::kUnreachable, "returned no AccessKeyId or no SecretAccessKey");
  if (const std::string text = field("Expiration"); !text.empty()) {
    const std::optional<std::int64_t> time = aws_time_ms(text);
    if (!time) return fail(Errc::kUnreachable, "returned an Expiration that is not RFC 3339");
    if (*time <= SystemClock().now().value())
      return fail(Errc::kUnreachable, "returned credentials that expired at " + printable(text));
    keys.expires_ms = *time;
  }
  return keys;
}

/// The errors of `fetch` continue a sentence that starts with `source`.
Result<AwsCredentials> aws_cached(const std::string& key, const std::string& source,
                                  const std::function<bool()>& give_up,
                                  const std::function<Result<AwsCredentials>()>& fetch) {
  const auto renew = [&](auto /*needed_since_ms*/) -> Result<Lease<AwsCredentials>> {
    const Result<AwsCredentials> keys = fetch();
    if (!keys && keys.error().code == Errc::kCancelled) return fail(keys.error());
    if (!keys)
      return fail(Errc::kUnreachable,
                  fmt::format("cannot get AWS credentials: {} {}", source, keys.error().summary()),
                  keys.error().hints);
    const std::int64_t now = SystemClock().now().value();
    const std::int64_t left = keys->expires_ms - now;
    return Lease<AwsCredentials>{*keys, now, now + std::max(left / 2, left - kAwsRenewAheadMs),
                                 keys->expires_ms};
  };
  auto& cache = CredentialCache<std::string, AwsCredentials>::shared();
  TRY_ASSIGN(auto lease, cache.get(key, give_up, renew));
  return std::move(lease.secret);
}

Result<AwsCredentials> aws_run_process(const std::string& command,
                                       const std::function<bool()>& give_up) {
  TRY_ASSIGN(const std::string output,
             run_secret_command(command, {}, kAwsProcessTimeoutMs, give_up));
  auto members = json_members(output);
  if (members["Version"] != "1")
    return fail(Errc::kUnreachable, R"(did not print a JSON object with "Version": 1)");
  return aws_returned_keys([&](const char* name) { return members[name]; });
}

Result<std::string> aws_read_token(const std::string& path, std::string_view what) {
  Result<std::string> file = read_file(posix_fs(), path, std::size_t{1} << 20);
  if (!file)
    return fail(Errc::kUnreachable, fmt::format("needs the {}: {}", what, file.error().message()));
  file->erase(file->find_last_not_of(" \t\r\n") + 1);
  if (!file->empty()) return file;
  return fail(Errc::kUnreachable,
              fmt::format("needs the {}, but '{}' is empty", what, printable(path)));
}

XmlElement sts_child(const XmlElement& parent, std::string_view name) {
  const auto found = std::ranges::find(parent.children, name, &XmlElement::name);
  return found == parent.children.end() ? XmlElement() : *found;
}

XmlElement sts_error(const HttpResponse& response) {
  return sts_child(parse_xml(response.body).value_or(XmlElement()), "Error");
}

/// Retries failures that are likely to pass.
Result<HttpResponse> aws_send(const HttpOptions& options, const HttpRequest& request) {
  for (int attempt = 1;; ++attempt) {
    Result<HttpResponse> response = HttpClient(options).send(request);
    const bool passing = response ? response->status >= 500 || response->status == 429 ||
                                        sts_error(*response)["Code"] == "IDPCommunicationError"
                                  : response.error().code == Errc::kUnreachable;
    if (passing && attempt < kAwsAttempts) continue;
    if (!response) response.error().context.insert(0, "is unreachable: ");
    return response;
  }
}

Result<std::string> aws_ask_endpoint(const char* method, const std::string& url,
                                     const std::string& header,
                                     const std::function<bool()>& give_up) {
  HttpOptions options;
  options.timeout_ms = kAwsEndpointTimeoutMs;
  options.direct = url.starts_with("http://");  // a proxy would see the credentials
  HttpRequest request;
  request.method = method;
  request.url = url;
  if (!header.empty()) request.headers.push_back(header);
  if (request.method == "PUT") request.body = "";
  request.cancelled = give_up;
  TRY_ASSIGN(HttpResponse response, aws_send(options, request));
  if (response.status != 200)
    return fail(Errc::kUnreachable, fmt::format("answered with HTTP {}", response.status));
  return std::move(response.body);
}

Result<std::string> aws_ask_container(const AwsCredentialsEndpoint& endpoint,
                                      const std::function<bool()>& give_up) {
  std::string token = endpoint.token;
  if (!endpoint.token_file.empty()) {
    TRY_ASSIGN(token, aws_read_token(endpoint.token_file, "authorization token"));
  }
  return aws_ask_endpoint("GET", endpoint.url, token.empty() ? "" : "Authorization: " + token,
                          give_up);
}

Result<std::string> aws_ask_instance(const std::string& url, const std::function<bool()>& give_up) {
  TRY_ASSIGN(const std::string session,
             aws_ask_endpoint("PUT", url + "/latest/api/token",
                              "X-aws-ec2-metadata-token-ttl-seconds: 300", give_up));
  const std::string header = "X-aws-ec2-metadata-token: " + session;
  const std::string roles = url + "/latest/meta-data/iam/security-credentials/";
  TRY_ASSIGN(const std::string role, aws_ask_endpoint("GET", roles, header, give_up));
  return aws_ask_endpoint("GET", roles + role.substr(0, role.find_first_of("\r\n")), header,
                          give_up);
}

/// `token` is the secret in `request`, which STS may repeat in an error.
Result<AwsCredentials> sts_call(const std::string& action, const HttpRequest& request,
                                const std::string& ca_bundle, const std::string& role_arn,
                                const std::string& token) {
  HttpOptions options;
  options.ca_file = ca_bundle;
  TRY_ASSIGN(const HttpResponse response, aws_send(options, request));
  if (response.status == 200) {
    TRY_ASSIGN(const XmlElement root, parse_xml(response.body));
    const XmlElement keys = sts_child(sts_child(root, action + "Result"), "Credentials");
    return aws_returned_keys([&](const char* name) { return keys[name]; });
  }
  const auto quote = [&](const std::string& text) {
    const bool secret = !token.empty() && (text.find(token) != text.npos ||
                                           text.find(percent_encode(token)) != text.npos);
    return secret ? std::string("(redacted)") : printable(text.substr(0, 300));
  };
  const XmlElement error = sts_error(response);
  std::string text = fmt::format("refused {} for role '{}': HTTP {}", action, printable(role_arn),
                                 response.status);
  for (const char* name : {"Code", "Message"})
    if (!error[name].empty()) text += ": " + quote(error[name]);
  return fail(Errc::kUnreachable, text);
}

Result<AwsCredentials> sts_web_identity(const AwsWebIdentity& identity,
                                        const std::function<bool()>& give_up) {
  TRY_ASSIGN(const std::string token, aws_read_token(identity.token_file, "web identity token"));
  const std::string body = fmt::format(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn={}&RoleSessionName={}"
      "&WebIdentityToken={}",
      percent_encode(identity.role_arn), percent_encode(identity.session_name),
      percent_encode(token));
  HttpRequest request;
  request.method = "POST";
  request.url = identity.endpoint + '/';
  request.body = body;
  request.cancelled = give_up;
  return sts_call("AssumeRoleWithWebIdentity", request, identity.ca_bundle, identity.role_arn,
                  token);
}

Result<AwsCredentials> sts_assume_role(const AwsAssumeRole& call, const AwsCredentials& keys,
                                       const std::function<bool()>& give_up) {
  const AwsRole& role = call.role;
  const Sigv4Signer signer{keys.access_key_id, keys.secret_access_key, role.sts_region, "sts",
                           SystemClock().now()};
  const std::string url = call.endpoint + '/';
  const std::size_t host = url.find("://") + 3;
  const std::size_t path = url.find('/', host);
  Sigv4Request to_sign{"GET",
                       url.substr(path),
                       {{"Action", "AssumeRole"},
                        {"Version", "2011-06-15"},
                        {"RoleArn", role.arn},
                        {"RoleSessionName", role.session_name}},
                       {{"host", url.substr(host, path - host)}, {"x-amz-date", signer.date()}}};
  if (!role.external_id.empty()) to_sign.query["ExternalId"] = role.external_id;
  if (!keys.session_token.empty()) to_sign.headers["x-amz-security-token"] = keys.session_token;
  TRY_ASSIGN(const std::string authorization, signer.authorization(to_sign));
  HttpRequest request;
  request.url = fmt::format("{}?{}", url, to_sign.query_string());
  request.headers = {"Authorization: " + authorization};
  for (const auto& [name, value] : to_sign.headers)
    request.headers.push_back(fmt::format("{}: {}", name, value));
  request.cancelled = give_up;
  return sts_call("AssumeRole", request, call.ca_bundle, role.arn, keys.session_token);
}

}  // namespace

Result<AwsCredentials> aws_process_credentials(const std::string& command,
                                               const std::function<bool()>& give_up) {
  return aws_cached("process\n" + command, "credential_process", give_up,
                    [&] { return aws_run_process(command, give_up); });
}

Result<AwsCredentials> aws_endpoint_credentials(const AwsCredentialsEndpoint& endpoint,
                                                const std::function<bool()>& give_up) {
  // A container's URL can be a secret.
  const bool container = endpoint.kind == AwsCredentialsEndpoint::Kind::kContainer;
  return aws_cached(
      "endpoint\n" + endpoint.url,
      container ? "the container credentials endpoint" : "the instance metadata service", give_up,
      [&]() -> Result<AwsCredentials> {
        TRY_ASSIGN(const std::string json, container ? aws_ask_container(endpoint, give_up)
                                                     : aws_ask_instance(endpoint.url, give_up));
        auto members = json_members(json);
        return aws_returned_keys([&](const char* name) { return members[name]; }, "Token");
      });
}

Result<AwsCredentials> aws_web_identity_credentials(const AwsWebIdentity& identity,
                                                    const std::function<bool()>& give_up) {
  return aws_cached(fmt::format("{}\n{}\n{}\n{}", identity.endpoint, identity.role_arn,
                                identity.session_name, identity.token_file),
                    "STS at " + identity.endpoint, give_up,
                    [&] { return sts_web_identity(identity, give_up); });
}

Result<AwsCredentials> aws_role_credentials(const AwsAssumeRole& call,
                                            const std::function<Result<AwsCredentials>()>& caller,
                                            const std::function<bool()>& give_up) {
  const AwsRole& role = call.role;
  return aws_cached(fmt::format("role\n{}\n{}\n{}\n{}\n{}", call.endpoint, role.arn,
                                role.session_name, role.external_id, role.keys.access_key_id),
                    "STS at " + call.endpoint, give_up, [&] {
                      Result<AwsCredentials> keys = caller();
                      if (keys) return sts_assume_role(call, *keys, give_up);
                      keys.error().context.insert(0, "needs credentials to assume the role: ");
                      return keys;
                    });
}

}  // namespace spool::net
