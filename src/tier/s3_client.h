#pragma once
/// Signed requests to one S3 bucket, with retries and a connection pool.

#include <limits>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "net/http_client.h"
#include "net/xml.h"
#include "tier/aws_config.h"
#include "tier/object_store.h"

namespace spool::tier {

struct S3Response : net::HttpResponse {
  net::XmlElement xml;  ///< empty unless the body is well-formed XML
};

struct S3Request {
  std::string method = "GET";
  std::string key = {};  ///< the whole key; empty addresses the bucket
  std::map<std::string, std::string> query = {};
  std::optional<std::string_view> body = {};
  std::map<std::string, std::string> headers = {};  ///< by lower-case name
  net::HttpSink sink = {};
  /// Checks a successful response. The request is retried if this returns false.
  std::function<bool(const S3Response&)> valid = [](const S3Response&) { return true; };
  int timeout_factor = 1;
  int max_attempts = std::numeric_limits<int>::max();  ///< lowers the configured number
};

/// Thread-safe. Errors do not name the object.
class S3Client {
 public:
  explicit S3Client(std::string bucket) : bucket_(std::move(bucket)) {}

  /// Errc::kNotFound for a missing object or upload, Errc::kCorrupt for a range beyond the end of
  /// the object, and otherwise as ObjectStore describes.
  [[nodiscard]] Result<S3Response> send(const S3Request& request,
                                        const ObjectStore::Cancelled& cancelled);

  /// Fills `out` from byte `at` of an object.
  [[nodiscard]] Result<> read(const std::string& key, std::int64_t at, MutableBytes out,
                              const ObjectStore::Cancelled& cancelled);

  /// Reads the AWS files on every call, so that rotated credentials take effect. Returns the
  /// previous settings, until their credentials expire, while the files are unusable.
  [[nodiscard]] Result<AwsConfig> config(const ObjectStore::Cancelled& cancelled);
  /// Where requests go, without waiting for credentials.
  [[nodiscard]] AwsConfig place();

 private:
  Result<net::HttpResponse> send_pooled(const net::HttpRequest& request, const AwsConfig& settings);

  const std::string bucket_;
  std::mutex mutex_;
  std::optional<AwsConfig> config_;
  bool in_default_region_ = false;  ///< the server said so, contrary to the config file
  std::vector<net::HttpClient> idle_;
};

}  // namespace spool::tier
