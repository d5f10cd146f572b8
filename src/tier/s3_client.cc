#include "tier/s3_client.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <thread>

#include <fmt/format.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/percent_encoding.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "net/aws_sigv4.h"
#include "tier/file_store.h"
#include "tier/s3_digest.h"

namespace spool::tier {
namespace {

constexpr std::size_t kS3IdleConnectionsMax = 32;
constexpr int kS3ConnectMsMax = 10'000;

std::string s3_escape_path(std::string_view path) {
  return percent_encode(path, "-._~/");
}

/// Signs with the current time, so each attempt needs its own.
Result<net::HttpRequest> s3_http_request(const S3Request& request, const AwsConfig& config,
                                         const std::string& bucket) {
  // A server may resolve "." and "..", and so address another object.
  if (!request.key.empty() && !is_plain_path(request.key))
    return fail(Errc::kInvalid, "invalid object key");
  const std::string base = config.bucket_url(bucket) + '/';
  const std::size_t host_at = base.find("//") + 2;
  const std::size_t path_at = base.find('/', host_at);
  std::string host = base.substr(host_at, path_at - host_at);
  if (host.ends_with(base.starts_with("https") ? ":443" : ":80")) host.erase(host.rfind(':'));

  const net::Sigv4Signer signer{config.access_key_id, config.secret_access_key, config.region, "s3",
                                SystemClock().now()};
  TRY_ASSIGN(const S3Digest payload, s3_digest(S3Hash::kSha256, request.body.value_or("")));
  net::Sigv4Request canonical{request.method,
                              s3_escape_path(percent_decode(base.substr(path_at)) + request.key),
                              request.query, request.headers, payload.hex};
  auto& headers = canonical.headers;
  headers.insert(
      {{"host", host}, {"x-amz-content-sha256", payload.hex}, {"x-amz-date", signer.date()}});
  if (!config.session_token.empty()) headers["x-amz-security-token"] = config.session_token;
  if (request.body) headers["content-type"] = "application/octet-stream";
  TRY_ASSIGN(const std::string authorization, signer.authorization(canonical));

  net::HttpRequest http;
  http.method = request.method;
  http.url = base.substr(0, path_at) + canonical.path;
  if (!request.query.empty()) http.url += '?' + canonical.query_string();
  for (const auto& [name, value] : headers)
    http.headers.push_back(fmt::format("{}: {}", name, value));
  http.headers.push_back("Authorization: " + authorization);
  http.body = request.body;
  http.sink = request.sink;
  http.stall_timeout_ms = std::int64_t{config.timeout_ms} * request.timeout_factor;
  return http;
}

struct S3Failure {
  Error error;
  bool retriable = false;
  bool in_default_region = false;
};

/// Classifies an error status, or an <Error> document with status 200.
S3Failure s3_failure(const S3Request& request, const S3Response& response,
                     const AwsConfig& config) {
  const int status = response.status;
  const std::string code = response.xml["Code"];
  const auto is = [&](std::initializer_list<std::string_view> codes) {
    return std::ranges::find(codes, code) != codes.end();
  };
  const auto quote = [&](const std::string& text) {
    for (const std::string& secret : {config.secret_access_key, config.session_token})
      if (!secret.empty() && text.find(secret) != text.npos) return std::string("(redacted)");
    return printable(text.substr(0, text.find_last_not_of(". \n", 300) + 1));
  };
  std::string text = fmt::format("HTTP {}", status);
  if (!code.empty()) text += " " + quote(code);
  if (const std::string message = response.xml["Message"]; !message.empty())
    text += ": " + quote(message);
  const auto as = [&](Errc errc) { return S3Failure{{errc, 0, text}}; };

  std::string region = response.header("x-amz-bucket-region");
  if (region.empty()) region = response.xml["Region"];
  if ((status / 100 == 3 || status == 400) && !region.empty() && region != config.region) {
    text = fmt::format("the bucket is in region {0}, not {1}; set AWS_REGION={0}", quote(region),
                       config.region);
    return {{Errc::kUnreachable, 0, text}, false, region == kS3DefaultRegion};
  }
  if (is({"NoSuchKey", "NoSuchUpload"}) || (status == 404 && request.method == "HEAD"))
    return as(Errc::kNotFound);
  // botocore retries these with any status.
  if (is({"SlowDown", "Throttling", "ThrottlingException", "ThrottledException", "RequestThrottled",
          "RequestThrottledException", "TooManyRequestsException",
          "ProvisionedThroughputExceededException", "TransactionInProgressException",
          "RequestLimitExceeded", "BandwidthLimitExceeded", "LimitExceededException",
          "EC2ThrottledException", "PriorRequestNotComplete", "RequestTimeout",
          "RequestTimeoutException"}))
    return {{Errc::kUnreachable, 0, text}, true};
  if (status == 401 || status == 403 ||
      is({"AccessDenied", "ExpiredToken", "InvalidToken", "TokenRefreshRequired",
          "AuthorizationHeaderMalformed"}))
    return as(Errc::kUnreachable);
  if (status == 416) return as(Errc::kCorrupt);
  if (status == 501) return as(Errc::kUnsupported);
  if (status >= 500 || status == 408 || status == 429 || status / 100 == 2 ||
      is({"KMS.ThrottlingException", "OperationAborted", "ConditionalRequestConflict",
          "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch"}))
    return {{Errc::kUnreachable, 0, text}, true};
  return as(status == 404 || status / 100 == 3 ? Errc::kUnreachable : Errc::kIo);
}

/// The limits of 2, 4, 8, 16 and 20 seconds are botocore's, but the first retry comes at once,
/// because it usually only replaces a broken connection.
Result<> s3_back_off(int attempt, const ObjectStore::Cancelled& cancelled) {
  const int limit_ms =
      attempt == 1 ? 100 : static_cast<int>(Backoff(1000, 20'000).after(attempt - 1));
  std::random_device random;
  for (int left = std::uniform_int_distribution(limit_ms * 3 / 4, limit_ms)(random); left > 0;
       left -= 20) {
    if (cancelled && cancelled()) return fail(Errc::kCancelled, "interrupted");
    std::this_thread::sleep_for(std::chrono::milliseconds(std::min(left, 20)));
  }
  return {};
}

/// The size of the whole object, if the response to a ranged GET states it.
std::optional<std::int64_t> s3_object_size(const S3Response& response) {
  const std::string text =
      response.header(response.status == 206 ? "content-range" : "content-length");
  std::int64_t size = 0;
  return number(text.substr(text.find('/') + 1), size) ? std::optional(size) : std::nullopt;
}

}  // namespace

Result<AwsConfig> S3Client::config(const ObjectStore::Cancelled& cancelled) {
  Result<AwsConfig> loaded = load_aws_config(net::environment_variable, cancelled);
  const std::lock_guard lock(mutex_);
  if (loaded && loaded->region_from_config_file && in_default_region_)
    loaded->region = kS3DefaultRegion;
  if (loaded) config_ = *loaded;
  return config_ && config_->expires_ms > SystemClock().now().value() ? *config_ : loaded;
}

AwsConfig S3Client::place() {
  // A cancelled load still succeeds for credentials that need no fetching.
  if (auto loaded = config([] { return true; })) return *loaded;
  const std::lock_guard lock(mutex_);
  return config_ ? *config_ : load_aws_place(net::environment_variable).value_or(AwsConfig());
}

Result<net::HttpResponse> S3Client::send_pooled(const net::HttpRequest& request,
                                                const AwsConfig& settings) {
  net::HttpOptions options;
  options.connect_timeout_ms = std::min(settings.timeout_ms, kS3ConnectMsMax);
  options.timeout_ms = 0;
  options.ca_file = settings.ca_bundle;
  net::HttpClient client(std::move(options));
  if (const std::lock_guard lock(mutex_); !idle_.empty()) {
    client = std::move(idle_.back());
    idle_.pop_back();
  }
  Result<net::HttpResponse> response = client.send(request);
  const std::lock_guard lock(mutex_);
  // After a server error, a new connection may reach another server.
  if (response && response->status < 500 && idle_.size() < kS3IdleConnectionsMax)
    idle_.push_back(std::move(client));
  return response;
}

Result<S3Response> S3Client::send(const S3Request& request,
                                  const ObjectStore::Cancelled& cancelled) {
  for (int attempt = 1;; ++attempt) {
    if (cancelled && cancelled()) return fail(Errc::kCancelled, "interrupted");
    TRY_ASSIGN(const AwsConfig settings, config(cancelled));
    TRY_ASSIGN(net::HttpRequest http, s3_http_request(request, settings, bucket_));
    http.cancelled = cancelled;
    S3Failure failure{{Errc::kUnreachable, 0, "the response is incomplete or malformed"}, true};
    if (Result<net::HttpResponse> sent = send_pooled(http, settings)) {
      TRY_ASSIGN(net::XmlElement xml, net::parse_xml(sent->body));
      S3Response response{std::move(*sent), std::move(xml)};
      if (response.status / 100 != 2 || response.xml.name == "Error")
        failure = s3_failure(request, response, settings);
      else if (request.valid(response))
        return response;
    } else {
      failure = {sent.error(), sent.error().code == Errc::kUnreachable};
    }
    // A store in the default region needs no setting, so the config file's may be unrelated to it.
    if (failure.in_default_region && settings.region_from_config_file) {
      const std::lock_guard lock(mutex_);
      in_default_region_ = true;
      if (config_) config_->region = kS3DefaultRegion;
      --attempt;
      continue;
    }
    if (!failure.retriable) return fail(std::move(failure.error));
    if (attempt == std::min(settings.max_attempts, request.max_attempts)) {
      if (attempt > 1) failure.error.context += fmt::format(" ({} attempts)", attempt);
      return fail(std::move(failure.error));
    }
    TRY(s3_back_off(attempt, cancelled));
  }
}

Result<> S3Client::read(const std::string& key, std::int64_t at, MutableBytes out,
                        const ObjectStore::Cancelled& cancelled) {
  if (out.empty()) return {};
  const std::int64_t end = at + std::ssize(out);
  const auto too_short = [&](const S3Response& response) {
    return s3_object_size(response).value_or(end) < end;
  };
  S3Request request{.key = key, .headers = {{"range", fmt::format("bytes={}-{}", at, end - 1)}}};
  // A server that ignores Range sends the whole object with status 200.
  request.sink = [&](const net::HttpResponse& response, std::string_view data) {
    const std::int64_t position = response.sink_bytes + (response.status == 206 ? at : 0);
    const std::int64_t from = std::max(position, at);
    const std::int64_t to = std::min(position + std::ssize(data), end);
    if (from < to)
      std::memcpy(out.data() + (from - at), data.data() + (from - position),
                  static_cast<std::size_t>(to - from));
    return position + std::ssize(data) <= end;
  };
  request.valid = [&](const S3Response& response) {
    // The ETag distinguishes an object from an error page with status 200.
    if (response.status != 206)
      return response.status == 200 && !response.header("etag").empty() &&
             (too_short(response) || response.sink_bytes >= end);
    return too_short(response) || (response.header("content-range")
                                       .starts_with(fmt::format("bytes {}-{}/", at, end - 1)) &&
                                   response.sink_bytes == end - at);
  };
  const Result<S3Response> response = send(request, cancelled);
  if (response ? too_short(*response) : response.error().code == Errc::kCorrupt)
    return fail(Errc::kCorrupt, fmt::format("the object is shorter than {} bytes", end));
  if (!response) return fail(response.error());
  return {};
}

}  // namespace spool::tier
