#include "net/aws_sigv4.h"

#include <array>
#include <ctime>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/percent_encoding.h"
#include "net/openssl.h"

namespace spool::net {
namespace {

/// Trims a header value and collapses its runs of blanks.
std::string sigv4_header_value(std::string_view value) {
  std::string out;
  for (const char c : value) {
    const bool blank = c == ' ' || c == '\t';
    if (!blank || !(out.empty() || out.ends_with(' '))) out += blank ? ' ' : c;
  }
  if (out.ends_with(' ')) out.pop_back();
  return out;
}

}  // namespace

std::string Sigv4Request::query_string() const {
  // Parameters are sorted by their encoded names.
  std::map<std::string, std::string> encoded;
  for (const auto& [name, value] : query)
    encoded[percent_encode(name)] = percent_encode(value);
  std::string out;
  for (const auto& [name, value] : encoded)
    out += fmt::format("{}{}={}", out.empty() ? "" : "&", name, value);
  return out;
}

std::string Sigv4Request::header_names() const {
  std::string out;
  for (const auto& header : headers)
    out += (out.empty() ? "" : ";") + header.first;
  return out;
}

std::string Sigv4Signer::date() const {
  const std::time_t seconds = time.value() / 1000;
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  return fmt::format("{:04}{:02}{:02}T{:02}{:02}{:02}Z", utc.tm_year + 1900, utc.tm_mon + 1,
                     utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec);
}

std::string Sigv4Signer::credential() const {
  return fmt::format("{}/{:.8}/{}/{}/aws4_request", access_key_id, date(), region, service);
}

Result<std::string> Sigv4Signer::signature(const Sigv4Request& request) const {
  TRY_ASSIGN(const OpenSsl* const ssl, load_openssl());
  std::string canonical =
      fmt::format("{}\n{}\n{}\n", request.method, request.path, request.query_string());
  for (const auto& [name, value] : request.headers)
    canonical += fmt::format("{}:{}\n", name, sigv4_header_value(value));
  canonical += fmt::format("\n{}\n{}", request.header_names(), request.payload_sha256);

  std::array<unsigned char, 32> digest{};
  bool good = ssl->EVP_Digest(canonical.data(), canonical.size(), digest.data(), nullptr,
                              ssl->EVP_sha256(), nullptr) == 1;
  const std::string to_sign =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{:02x}", date(),
                  credential().substr(access_key_id.size() + 1), fmt::join(digest, ""));
  std::string key = "AWS4" + secret_access_key;
  for (const std::string& text :
       {date().substr(0, 8), region, service, std::string("aws4_request"), to_sign}) {
    good = good && ssl->HMAC(ssl->EVP_sha256(), key.data(), static_cast<int>(key.size()),
                             reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                             digest.data(), nullptr) != nullptr;
    key.assign(digest.begin(), digest.end());
  }
  if (!good) return fail(Errc::kUnsupported, "cannot sign the request: OpenSSL lacks HMAC-SHA256");
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

Result<std::string> Sigv4Signer::authorization(const Sigv4Request& request) const {
  TRY_ASSIGN(const std::string hex, signature(request));
  return fmt::format("AWS4-HMAC-SHA256 Credential={}, SignedHeaders={}, Signature={}", credential(),
                     request.header_names(), hex);
}

}  // namespace spool::net
