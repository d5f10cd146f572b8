#pragma once
/// A blocking HTTP and HTTPS client. libcurl is loaded by the first request.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace spool::net {

struct HttpOptions {
  int connect_timeout_ms = 5'000;
  int timeout_ms = 10'000;  ///< for a whole request; 0 for no limit
  std::size_t response_bytes_max = std::size_t{16} << 20;
  std::string proxy;    ///< empty: as http_proxy, https_proxy and no_proxy say
  bool direct = false;  ///< uses no proxy, whatever the environment says

  /// Any of these three replaces the system's trusted certificates, SSL_CERT_FILE and SSL_CERT_DIR.
  std::string ca_file;
  std::string ca_pem;
  std::string ca_directory;
  std::string certificate_pem;
  std::string key_pem;
  std::string key_password;
  bool verify_certificate = true;
  bool verify_host = true;
  bool tls13_only = false;

  /// Polled every 50 ms during a request.
  std::function<bool()> cancelled = [] { return false; };
};

struct HttpResponse {
  int status = 0;
  std::string body;
  std::string redirect;  ///< the absolute target of a redirect, which is not followed
  std::map<std::string, std::string> headers;  ///< by lower-case name
  std::int64_t sink_bytes = 0;  ///< how much of the body has gone to the request's sink

  /// Empty if the header is absent.
  [[nodiscard]] std::string header(const std::string& lower_case_name) const {
    const auto found = headers.find(lower_case_name);
    return found == headers.end() ? "" : found->second;
  }
};

/// Receives the next piece of a body. Returning false ends the transfer without an error.
using HttpSink = std::function<bool(const HttpResponse& so_far, std::string_view data)>;

struct HttpRequest {
  std::string method = "GET";
  std::string url;
  std::vector<std::string> headers;  ///< "Name: value"
  std::optional<std::string_view> body;
  /// For Basic authentication, unless both are empty.
  std::string user;
  std::string password;
  /// If set, takes the body of a 2xx response in place of HttpResponse::body, without a size limit.
  HttpSink sink = {};
  /// Fails the request when no byte is sent, acknowledged or received for this long; 0 for no
  /// limit.
  std::int64_t stall_timeout_ms = 0;
  /// If set, replaces HttpOptions::cancelled.
  std::function<bool()> cancelled = {};
};

struct HttpConnections;

/// Keeps connections open between requests. Not thread-safe.
class HttpClient {
 public:
  explicit HttpClient(HttpOptions options) : options_(std::move(options)) {}

  /// Any HTTP status is a success. Only Errc::kUnreachable is worth a retry; the others are
  /// kDenied (certificates), kTooLarge, kCancelled, kUsage and kUnsupported (no libcurl).
  [[nodiscard]] Result<HttpResponse> send(const HttpRequest& request);

 private:
  HttpOptions options_;
  std::shared_ptr<HttpConnections> connections_;
};

}  // namespace spool::net
