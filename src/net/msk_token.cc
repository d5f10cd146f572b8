#include "net/msk_token.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/percent_encoding.h"
#include "base/printable.h"
#include "net/aws_sigv4.h"

namespace spool::net {
namespace {

constexpr std::int64_t kMskTokenSeconds = 900;

/// Tries the sources in the order of AWS's library, and reports the first one's failure.
Result<AwsCredentials> msk_credentials(const MskLogin& login, const AwsProfile& profile,
                                       const AwsProfile::Request& request) {
  const bool role_first = login.profile.empty() && !login.role.arn.empty();
  Result<AwsCredentials> first =
      role_first ? profile.assume(login.role, request) : profile.credentials(request);
  if (first) return first;
  const AwsProfile chain(environment_variable);
  if (!role_first && !login.role.arn.empty())
    if (auto keys = chain.assume(login.role, request)) return keys;
  if (login.fall_back)
    if (auto keys = chain.credentials(request)) return keys;
  return first;
}

}  // namespace

std::string msk_host_region(const std::string& host) {
  const std::size_t end = std::min(host.rfind(".amazonaws.com"), host.rfind(".api.aws"));
  if (end == std::string::npos) return {};
  const std::string front = host.substr(0, end);
  const std::size_t dot = front.rfind('.');
  const std::string service = front.substr(0, dot);
  return service.ends_with(".kafka") || service.ends_with(".kafka-serverless")
             ? front.substr(dot + 1)
             : "";
}

Result<MskToken> sign_msk_token(const AwsCredentials& keys, const std::string& region,
                                TimestampMs now) {
  const Sigv4Signer signer{keys.access_key_id, keys.secret_access_key, region, "kafka-cluster",
                           now};
  const std::string host = fmt::format("kafka.{}.amazonaws.com", region);
  Sigv4Request request{"GET",
                       "/",
                       {{"Action", "kafka-cluster:Connect"},
                        {"X-Amz-Algorithm", "AWS4-HMAC-SHA256"},
                        {"X-Amz-Credential", signer.credential()},
                        {"X-Amz-Date", signer.date()},
                        {"X-Amz-Expires", std::to_string(kMskTokenSeconds)},
                        {"X-Amz-SignedHeaders", "host"}},
                       {{"host", host}}};
  // botocore puts the session token after the other parameters, although it is signed in order.
  std::string url = fmt::format("https://{}/?{}", host, request.query_string());
  if (!keys.session_token.empty()) {
    request.query["X-Amz-Security-Token"] = keys.session_token;
    url += "&X-Amz-Security-Token=" + percent_encode(keys.session_token);
  }
  TRY_ASSIGN(const std::string signature, signer.signature(request));
  url += fmt::format("&X-Amz-Signature={}&User-Agent=spool", signature);
  return MskToken{to_base64url(url),
                  std::min(kMskTokenSeconds * 1000, keys.expires_ms - now.value())};
}

Result<MskToken> msk_token(const MskLogin& login, const std::function<bool()>& give_up) {
  const AwsProfile profile(environment_variable, login.profile);
  std::string region = login.region.empty() ? msk_host_region(login.broker_host) : login.region;
  if (region.empty()) {
    TRY_ASSIGN(region, profile.region(""));
  }
  if (region.empty())
    return fail(
        Errc::kUnreachable,
        fmt::format("no AWS region: '{}' is not an MSK host name", printable(login.broker_host)),
        {"set AWS_REGION"});
  TRY(check_aws_region(region));
  TRY_ASSIGN(const AwsCredentials keys, msk_credentials(login, profile, {region, false, give_up}));
  return sign_msk_token(keys, region, SystemClock().now());
}

}  // namespace spool::net
