#include "net/http_client.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <curl/curl.h>
#include <linux/sockios.h>
#include <set>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/check.h"
#include "base/shared_library.h"
#include "net/bundled.h"
#include "net/openssl.h"

namespace spool::net {

struct HttpConnections {
  std::set<int> sockets;
  std::shared_ptr<CURLM> multi;  ///< destroyed first, which closes the sockets
};

namespace {

#define SPOOL_CURL_FUNCTIONS(X) \
  X(easy_cleanup)               \
  X(easy_getinfo)               \
  X(easy_init)                  \
  X(easy_setopt)                \
  X(easy_strerror)              \
  X(global_init)                \
  X(multi_add_handle)           \
  X(multi_cleanup)              \
  X(multi_info_read)            \
  X(multi_init)                 \
  X(multi_perform)              \
  X(multi_poll)                 \
  X(multi_remove_handle)        \
  X(slist_append)               \
  X(slist_free_all)

struct Curl {
// NOLINTNEXTLINE(bugprone-macro-parentheses): a declaration
#define SPOOL_CURL_MEMBER(name) decltype(&::curl_##name) name = nullptr;
  SPOOL_CURL_FUNCTIONS(SPOOL_CURL_MEMBER)
#undef SPOOL_CURL_MEMBER
};

Result<Curl> load_curl() {
  (void)load_openssl();  // before libcurl initializes it with an exit handler
  TRY_ASSIGN(auto library, SharedLibrary::open("libcurl.so.4", "libcurl", "libcurl4"));
  Curl out;
#define SPOOL_CURL_FIND(name) library.find("curl_" #name, out.name);
  SPOOL_CURL_FUNCTIONS(SPOOL_CURL_FIND)
#undef SPOOL_CURL_FIND
  TRY(library.found_all());
  if (out.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
    return fail(Errc::kUnsupported, "cannot initialize libcurl");
  return out;
}

/// One request and its response.
class CurlTransfer {
 public:
  CurlTransfer(const Curl& curl, HttpConnections& connections, const HttpOptions& options,
               const HttpRequest& request)
      : curl_(curl),
        options_(options),
        request_(request),
        sockets_(connections.sockets),
        multi_(connections.multi.get()),
        easy_(curl.easy_init()) {
    CHECK(multi_ != nullptr && easy_ != nullptr);
  }
  ~CurlTransfer() {
    curl_.multi_remove_handle(multi_, easy_);
    curl_.easy_cleanup(easy_);
    curl_.slist_free_all(headers_);
  }
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;

  Result<HttpResponse> run() {
    set_transport();
    set_tls();
    TRY(set_request(request_));
    if (!configured_)
      return fail(Errc::kUnsupported, "libcurl lacks a feature: use 7.87 or later with OpenSSL");
    TRY(perform());
    char* redirect = nullptr;
    curl_.easy_getinfo(easy_, CURLINFO_REDIRECT_URL, &redirect);
    if (redirect != nullptr) response_.redirect = redirect;
    return std::move(response_);
  }

 private:
  void set(CURLoption option, auto value) {
    if (curl_.easy_setopt(easy_, option, value) != CURLE_OK) configured_ = false;
  }

  void set_pem(CURLoption option, std::string pem) {
    curl_blob blob{pem.data(), pem.size(), CURL_BLOB_COPY};
    if (!pem.empty()) set(option, &blob);
  }

  static std::size_t receive(char* data, std::size_t /*one*/, std::size_t size, void* transfer) {
    auto& self = *static_cast<CurlTransfer*>(transfer);
    HttpResponse& response = self.response_;
    if (self.request_.sink && response.status / 100 == 2) {
      self.sink_done_ = !self.request_.sink(response, {data, size});
      response.sink_bytes += static_cast<std::int64_t>(size);
      return self.sink_done_ ? 0 : size;
    }
    if (response.body.size() + size > self.options_.response_bytes_max) return 0;
    response.body.append(data, size);
    return size;
  }

  static std::size_t receive_header(char* data, std::size_t /*one*/, std::size_t size,
                                    void* transfer) {
    auto& self = *static_cast<CurlTransfer*>(transfer);
    HttpResponse& response = self.response_;
    const std::string_view line(data, size);
    if (line.starts_with("HTTP/")) {  // also after an interim response or a proxy's
      long status = 0;
      self.curl_.easy_getinfo(self.easy_, CURLINFO_RESPONSE_CODE, &status);
      response.status = static_cast<int>(status);
      response.headers.clear();
    } else if (const std::size_t colon = line.find(':');
               colon != line.npos && response.headers.size() < 256) {
      std::string name(line.substr(0, colon));
      std::ranges::transform(name, name.begin(),
                             [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
      const std::string_view value =
          line.substr(std::min(line.find_first_not_of(" \t", colon + 1), size));
      response.headers[name] = value.substr(0, value.find_last_not_of(" \t\r\n") + 1);
    }
    return size;
  }

  static curl_socket_t open_socket(void* sockets, curlsocktype /*purpose*/, curl_sockaddr* to) {
    const int socket = ::socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
    if (socket >= 0) static_cast<std::set<int>*>(sockets)->insert(socket);
    return socket;
  }

  static int close_socket(void* sockets, curl_socket_t socket) {
    static_cast<std::set<int>*>(sockets)->erase(socket);
    return ::close(socket);
  }

  void set_transport() {
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_QUICK_EXIT, 1L);  // do not wait for an abandoned DNS lookup
    set(CURLOPT_CONNECTTIMEOUT_MS, long{options_.connect_timeout_ms});
    set(CURLOPT_TIMEOUT_MS, long{options_.timeout_ms});
    set(CURLOPT_ERRORBUFFER, cause_.data());
    set(CURLOPT_OPENSOCKETFUNCTION, &open_socket);
    set(CURLOPT_OPENSOCKETDATA, &sockets_);
    set(CURLOPT_CLOSESOCKETFUNCTION, &close_socket);
    set(CURLOPT_CLOSESOCKETDATA, &sockets_);
    set(CURLOPT_WRITEFUNCTION, &receive);
    set(CURLOPT_WRITEDATA, this);
    set(CURLOPT_HEADERFUNCTION, &receive_header);
    set(CURLOPT_HEADERDATA, this);
    if (request_.sink) set(CURLOPT_BUFFERSIZE, 512L << 10);
    if (options_.direct || !options_.proxy.empty()) set(CURLOPT_PROXY, options_.proxy.c_str());
  }

  void set_tls() {
    // Never destroyed, because other threads may fetch a token while the process exits.
    static const std::string& host_cas =
        *new std::string(ca_file_for(reinterpret_cast<void*>(curl_.easy_init)));
    // libcurl does not read OpenSSL's variables. OpenSSL ignores a file that it cannot read.
    const char* file = std::getenv("SSL_CERT_FILE");  // NOLINT(concurrency-mt-unsafe): no setenv
    if (file == nullptr || ::access(file, R_OK) != 0) file = host_cas.c_str();
    if (*file != 0) {
      set(CURLOPT_CAINFO, file);
      set(CURLOPT_PROXY_CAINFO, file);
    }
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no setenv
    if (const char* const path = std::getenv("SSL_CERT_DIR"); path != nullptr && *path != 0) {
      set(CURLOPT_CAPATH, path);
      set(CURLOPT_PROXY_CAPATH, path);
    }
    if (!options_.ca_file.empty() || !options_.ca_pem.empty() || !options_.ca_directory.empty()) {
      set(CURLOPT_CAINFO, options_.ca_file.empty() ? nullptr : options_.ca_file.c_str());
      set(CURLOPT_CAPATH, options_.ca_directory.empty() ? nullptr : options_.ca_directory.c_str());
    }
    set_pem(CURLOPT_CAINFO_BLOB, options_.ca_pem);
    set_pem(CURLOPT_SSLCERT_BLOB, options_.certificate_pem);
    set_pem(CURLOPT_SSLKEY_BLOB, options_.key_pem);
    set(CURLOPT_KEYPASSWD, options_.key_password.c_str());  // even if empty, or OpenSSL prompts
    set(CURLOPT_SSL_VERIFYPEER, options_.verify_certificate ? 1L : 0L);
    set(CURLOPT_SSL_VERIFYHOST, options_.verify_certificate && options_.verify_host ? 2L : 0L);
    set(CURLOPT_SSLVERSION,
        long{options_.tls13_only ? CURL_SSLVERSION_TLSv1_3 : CURL_SSLVERSION_TLSv1_2});
  }

  Result<> set_request(const HttpRequest& request) {
    for (const std::string& header : request.headers) {
      if (header.find_first_of(std::string_view("\r\n\0", 3)) != std::string::npos)
        return fail(Errc::kUsage, "an HTTP header cannot contain a line break or NUL");
      headers_ = curl_.slist_append(headers_, header.c_str());
      CHECK(headers_ != nullptr);
    }
    set(CURLOPT_HTTPHEADER, headers_);
    set(CURLOPT_USERAGENT, "spool");
    set(CURLOPT_URL, request.url.c_str());
    set(CURLOPT_PATH_AS_IS, 1L);
    set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    if (request.method == "HEAD") set(CURLOPT_NOBODY, 1L);
    if (request.body) {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body->size()));
      set(CURLOPT_POSTFIELDS, request.body->empty() ? "" : request.body->data());
    }
    if (!request.user.empty() || !request.password.empty()) {
      set(CURLOPT_USERNAME, request.user.c_str());
      set(CURLOPT_PASSWORD, request.password.c_str());
    }
    return {};
  }

  bool stalled() {
    curl_off_t sent = 0;
    curl_off_t received = 0;
    curl_.easy_getinfo(easy_, CURLINFO_SIZE_UPLOAD_T, &sent);
    curl_.easy_getinfo(easy_, CURLINFO_SIZE_DOWNLOAD_T, &received);
    // libcurl counts bytes as they enter the send buffer, which a slow link takes long to drain.
    for (const int socket : sockets_)
      if (int queued = 0; ::ioctl(socket, SIOCOUTQ, &queued) == 0) sent -= queued;
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(transferred_, sent + received) != sent + received) last_progress_ = now;
    return now - last_progress_ > std::chrono::milliseconds(request_.stall_timeout_ms);
  }

  Result<> perform() {
    CURLMcode state = curl_.multi_add_handle(multi_, easy_);
    for (int count = 0; state == CURLM_OK && curl_.multi_perform(multi_, &count) == CURLM_OK;) {
      if (const CURLMsg* const done = curl_.multi_info_read(multi_, &count))
        return outcome(done->data.result);
      if (request_.cancelled ? request_.cancelled() : options_.cancelled())
        return fail(Errc::kCancelled, "interrupted");
      if (request_.stall_timeout_ms > 0 && stalled())
        return fail(Errc::kUnreachable, fmt::format("timed out after {} ms without progress",
                                                    request_.stall_timeout_ms));
      state = curl_.multi_poll(multi_, nullptr, 0, 50, nullptr);
    }
    return fail(Errc::kUnreachable, "libcurl could not run the request");
  }

  Result<> outcome(CURLcode code) const {
    const char* const cause = cause_[0] == 0 ? curl_.easy_strerror(code) : cause_.data();
    switch (code) {
      case CURLE_OK:
        return {};
      case CURLE_WRITE_ERROR:
        if (sink_done_) return {};
        return fail(Errc::kTooLarge,
                    fmt::format("the response exceeds {} bytes", options_.response_bytes_max));
      case CURLE_URL_MALFORMAT:
      case CURLE_BAD_FUNCTION_ARGUMENT:  // libcurl 8.20, for a private key that it cannot use
      case CURLE_SSL_CERTPROBLEM:
      case CURLE_SSL_CACERT_BADFILE:
        return fail(Errc::kUsage, cause);
      case CURLE_PEER_FAILED_VERIFICATION:
        return fail(Errc::kDenied, cause);
      default:
        return fail(Errc::kUnreachable, cause);
    }
  }

  const Curl& curl_;
  const HttpOptions& options_;
  const HttpRequest& request_;
  std::set<int>& sockets_;
  CURLM* multi_;
  CURL* easy_;
  curl_slist* headers_ = nullptr;
  bool configured_ = true;
  std::array<char, CURL_ERROR_SIZE> cause_{};
  HttpResponse response_;
  bool sink_done_ = false;
  curl_off_t transferred_ = -1;
  std::chrono::steady_clock::time_point last_progress_ = std::chrono::steady_clock::now();
};

}  // namespace

Result<HttpResponse> HttpClient::send(const HttpRequest& request) {
  static const Result<Curl> curl = load_curl();
  if (!curl) return fail(curl.error());
  if (!connections_) {
    connections_ = std::make_shared<HttpConnections>();
    connections_->multi.reset(curl->multi_init(), curl->multi_cleanup);
  }
  return CurlTransfer(*curl, *connections_, options_, request).run();
}

}  // namespace spool::net
