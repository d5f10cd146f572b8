#include "net/http_client.h"

#include <array>
#include <cctype>
#include <charconv>
#include <curl/curl.h>
#include <dlfcn.h>
#include <sys/socket.h>

#include <fmt/format.h>

#include "base/check.h"

namespace spool::net {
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
  const auto unavailable = [] {
    const char* const why = ::dlerror();  // NOLINT(concurrency-mt-unsafe): glibc's is per thread
    return fail(Errc::kUnsupported,
                fmt::format("cannot load libcurl; install it (libcurl4 on Debian): {}",
                            why == nullptr ? "initialization failed" : why));
  };
  void* const library = ::dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) return unavailable();
  Curl out;
#define SPOOL_CURL_FIND(name)                                                       \
  out.name = reinterpret_cast<decltype(out.name)>(::dlsym(library, "curl_" #name)); \
  if (out.name == nullptr) return unavailable();
  SPOOL_CURL_FUNCTIONS(SPOOL_CURL_FIND)
#undef SPOOL_CURL_FIND
  if (out.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) return unavailable();
  return out;
}

/// One request and its response.
class CurlTransfer {
 public:
  CurlTransfer(const Curl& curl, CURLM* multi, const HttpOptions& options)
      : curl_(curl), options_(options), multi_(multi), easy_(curl.easy_init()) {
    CHECK(multi_ != nullptr && easy_ != nullptr);
  }
  ~CurlTransfer() {
    curl_.multi_remove_handle(multi_, easy_);
    curl_.easy_cleanup(easy_);
    curl_.slist_free_all(headers_);
  }
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;

  Result<HttpResponse> run(const HttpRequest& request) {
    set_transport();
    set_tls();
    TRY(set_request(request));
    if (!configured_)
      return fail(Errc::kUnsupported, "libcurl lacks a feature: use 7.87 or later with OpenSSL");
    TRY(perform());
    long status = 0;
    char* redirect = nullptr;
    curl_.easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
    curl_.easy_getinfo(easy_, CURLINFO_REDIRECT_URL, &redirect);
    return HttpResponse{static_cast<int>(status), std::move(body_),
                        redirect == nullptr ? "" : redirect};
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
    if (self.body_.size() + size > self.options_.response_bytes_max) return 0;
    self.body_.append(data, size);
    return size;
  }

  static curl_socket_t open_socket(void* /*unused*/, curlsocktype /*purpose*/, curl_sockaddr* to) {
    return ::socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
  }

  void set_transport() {
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_QUICK_EXIT, 1L);  // do not wait for an abandoned DNS lookup
    set(CURLOPT_CONNECTTIMEOUT_MS, long{options_.connect_timeout_ms});
    set(CURLOPT_TIMEOUT_MS, long{options_.timeout_ms});
    set(CURLOPT_ERRORBUFFER, cause_.data());
    set(CURLOPT_OPENSOCKETFUNCTION, &open_socket);
    set(CURLOPT_WRITEFUNCTION, &receive);
    set(CURLOPT_WRITEDATA, this);
    if (!options_.proxy.empty()) set(CURLOPT_PROXY, options_.proxy.c_str());
  }

  void set_tls() {
    if (!options_.ca_pem.empty() || !options_.ca_directory.empty()) {
      set(CURLOPT_CAINFO, nullptr);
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

  Result<> perform() {
    CURLMcode state = curl_.multi_add_handle(multi_, easy_);
    for (int count = 0; state == CURLM_OK && curl_.multi_perform(multi_, &count) == CURLM_OK;) {
      if (const CURLMsg* const done = curl_.multi_info_read(multi_, &count))
        return outcome(done->data.result);
      if (options_.cancelled()) return fail(Errc::kCancelled, "interrupted");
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
        return fail(Errc::kTooLarge,
                    fmt::format("the response exceeds {} bytes", options_.response_bytes_max));
      case CURLE_URL_MALFORMAT:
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
  CURLM* multi_;
  CURL* easy_;
  curl_slist* headers_ = nullptr;
  bool configured_ = true;
  std::array<char, CURL_ERROR_SIZE> cause_{};
  std::string body_;
};

}  // namespace

Result<HttpResponse> HttpClient::send(const HttpRequest& request) {
  static const Result<Curl> curl = load_curl();
  if (!curl) return fail(curl.error());
  if (!connections_) connections_.reset(curl->multi_init(), curl->multi_cleanup);
  return CurlTransfer(*curl, connections_.get(), options_).run(request);
}

std::string url_escape(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte < 0x80 && std::isalnum(byte) != 0) || c == '-' || c == '.' || c == '_' || c == '~')
      out += c;
    else
      out += fmt::format("%{:02X}", byte);
  }
  return out;
}

std::string url_unescape(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    unsigned char byte = 0;
    const char* const at = &text.front();
    const bool escape =
        text.size() >= 3 && *at == '%' && std::from_chars(at + 1, at + 3, byte, 16).ptr == at + 3;
    out += escape ? static_cast<char>(byte) : *at;
    text.remove_prefix(escape ? 3 : 1);
  }
  return out;
}

}  // namespace spool::net
