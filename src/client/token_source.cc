#include "client/token_source.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>

#include <fmt/format.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/percent_encoding.h"
#include "base/printable.h"
#include "client/cluster/retry.h"
#include "io/posix_fs.h"
#include "net/credential_cache.h"
#include "net/http_client.h"
#include "net/json_members.h"

namespace spool::client {
namespace {

/// Assumed for a token that does not say when it expires.
constexpr std::int64_t kOpaqueTokenMs = 60'000;
constexpr std::int64_t kTokenLifeMaxS = 86'400;
constexpr std::size_t kTokenBytesMax = std::size_t{1} << 20;
constexpr std::size_t kIssuerMessageMax = 300;

struct FetchedToken {
  std::string value;
  std::int64_t lifetime_ms = 0;
};

using TokenCache = net::CredentialCache<TokenSource, std::string>;

std::optional<std::int64_t> seconds_in(const std::string& field) {
  std::int64_t n = 0;
  const bool good = std::from_chars(field.data(), field.data() + field.size(), n).ec == std::errc();
  return good && n >= 0 ? std::optional(n) : std::nullopt;
}

/// `text` is a token, or a JSON object that has one. The error continues a sentence on its source.
Result<FetchedToken> read_token(std::string text) {
  auto members = net::json_members(text);
  if (!members.empty()) text.clear();
  for (const char* name : {"access_token", "accessToken", "token", "id_token"})
    if (text.empty()) text = members[name];
  auto seconds = seconds_in(members["expires_in"]);
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  if (text.empty()) return fail(Errc::kUnreachable, "gave no token");
  if (!std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; }))
    return fail(Errc::kUnreachable, "gave something other than one token");
  const std::string payload = from_base64url(std::string_view(text).substr(text.find('.') + 1));
  if (const auto expires = seconds_in(net::json_members(payload)["exp"]); expires && !seconds)
    seconds = *expires - SystemClock().now().value() / 1000 - 1;
  return FetchedToken{std::move(text),
                      seconds ? std::min(*seconds, kTokenLifeMaxS) * 1000 : kOpaqueTokenMs};
}

/// The issuer's own words, without a secret that it may have repeated.
std::string issuer_complaint(const net::HttpResponse& response,
                             std::initializer_list<std::string_view> secrets) {
  auto members = net::json_members(response.body);
  std::string out;
  for (const char* name : {"error", "error_description"}) {
    const std::string& text = members[name];
    const auto repeats = [&](std::string_view secret) {
      return !secret.empty() && text.find(secret) != std::string::npos;
    };
    if (!text.empty() && std::ranges::none_of(secrets, repeats))
      out += ": " + printable(text.substr(0, kIssuerMessageMax));
  }
  return out;
}

Result<net::HttpResponse> post_grant(net::HttpClient& http, const TokenSource& source,
                                     const std::string& assertion) {
  using Use = TokenSource::AssertionUse;
  std::string form;
  const auto add = [&](std::string_view name, std::string_view value) {
    if (!value.empty())
      form += fmt::format("{}{}={}", form.empty() ? "" : "&", name, percent_encode(value));
  };
  const bool client_assertion = source.assertion_use == Use::kClient;
  add("grant_type", source.assertion_use == Use::kGrant ? kJwtBearerGrant : "client_credentials");
  add("scope", source.scope);
  add("audience", source.audience);
  add(client_assertion ? "client_assertion" : "assertion", assertion);
  if (client_assertion)
    add("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
  const bool basic = !client_assertion && !source.client_secret.empty();
  if (!basic) add("client_id", source.client_id);
  return http.send({"POST",
                    source.place,
                    {"Accept: application/json", "Content-Type: application/x-www-form-urlencoded"},
                    form,
                    basic ? source.client_id : "",
                    basic ? source.client_secret : ""});
}

Result<std::string> ask_issuer(const TokenSource& source, std::int64_t retries_end_ms,
                               const std::function<bool()>& give_up) {
  net::HttpOptions options;
  options.timeout_ms = static_cast<int>(source.timeout_ms);
  options.response_bytes_max = kTokenBytesMax;
  std::error_code ignored;
  (std::filesystem::is_directory(source.ca_location, ignored) ? options.ca_directory
                                                              : options.ca_file) =
      source.ca_location;
  options.ca_pem = source.ca_pem;
  if (give_up) options.cancelled = give_up;
  net::HttpClient http(options);
  for (Backoff backoff(std::max<std::int64_t>(source.backoff_ms, 1), INT32_MAX);;) {
    // An issuer may accept each assertion only once.
    const auto assertion = source.assertion_use == TokenSource::AssertionUse::kNone
                               ? std::string()
                               : source.assertion.token();
    if (!assertion)
      return fail(Errc::kUnreachable, "was not asked: " + assertion.error().summary(),
                  assertion.error().hints);
    auto response = post_grant(http, source, *assertion);
    if (response && response->status / 100 == 2) return std::move(response->body);
    const bool passing =
        response ? response->status >= 500 || response->status == 408 || response->status == 429
                 : response.error().code == Errc::kUnreachable;
    if (const std::int64_t left = retries_end_ms - steady_ms(); passing && left > 0) {
      TRY(remote::back_off(std::min(backoff.next_ms(), left), give_up));
      continue;
    }
    if (!response)
      return fail(response.error().code, "cannot be reached: " + response.error().message());
    const bool refused = !passing && response->status / 100 == 4;
    return fail(
        refused ? Errc::kLoginRefused : Errc::kUnreachable,
        fmt::format("{} {} (HTTP {}){}", refused ? "refused" : "failed for",
                    source.client_id.empty() ? "the assertion"
                                             : fmt::format("client '{}'", source.client_id),
                    response->status,
                    issuer_complaint(*response, {source.client_secret, *assertion, "Basic "})));
  }
}

/// Without the login or query that a URL may have.
std::string shown_url(std::string url) {
  url.resize(std::min(url.find('?'), url.size()));
  if (const std::size_t at = url.rfind('@'); at != std::string::npos) url.erase(0, at + 1);
  return url;
}

Result<FetchedToken> fetch_token(const TokenSource& source, std::int64_t retries_end_ms,
                                 const std::function<bool()>& give_up) {
  using Kind = TokenSource::Kind;
  if (source.kind == Kind::kMsk) {
    TRY_ASSIGN(auto made, net::msk_token(source.msk, give_up));
    return FetchedToken{std::move(made.token), made.lifetime_ms};
  }
  std::string who = "sasl.oauthbearer.token.command";
  Result<std::string> text;
  if (source.kind == Kind::kCommand) {
    text = net::run_secret_command(source.place, source.variables, source.timeout_ms, give_up);
  } else if (source.kind == Kind::kFile) {
    who = "the token file";
    text = read_file(posix_fs(), source.place, kTokenBytesMax);
    if (!text) text.error().context.insert(0, "is unreadable: ");
  } else {
    who = fmt::format("the issuer at {}", shown_url(source.place));
    text = ask_issuer(source, retries_end_ms, give_up);
  }
  auto token = text ? read_token(std::move(*text)) : fail(text.error());
  if (token || token.error().code == Errc::kCancelled) return token;
  return fail(token.error().code == Errc::kLoginRefused ? Errc::kLoginRefused : Errc::kUnreachable,
              fmt::format("cannot get an OAuth token: {} {}", who, token.error().summary()),
              token.error().hints);
}

}  // namespace

Result<std::string> TokenSource::token(const std::function<bool()>& give_up,
                                       std::int64_t* age_ms) const {
  const std::int64_t now = SystemClock().now().value();
  const auto renew = [&](std::optional<std::int64_t> since) -> Result<net::Lease<std::string>> {
    const std::int64_t begin = SystemClock().now().value();
    // A login does not wait for retries while the old token is still valid.
    TRY_ASSIGN(auto token, fetch_token(*this, since ? *since + retry_ms : 0, give_up));
    // A login then has at least a third of the lifetime left.
    return net::Lease<std::string>{std::move(token.value), begin, begin + token.lifetime_ms * 2 / 3,
                                   begin + token.lifetime_ms};
  };
  TRY_ASSIGN(auto lease, TokenCache::shared().get(*this, give_up, renew));
  if (age_ms != nullptr) *age_ms = now - lease.fetched_ms;
  return std::move(lease.secret);
}

void TokenSource::forget(const std::string& refused) const {
  TokenCache::shared().forget(*this, refused);
}

}  // namespace spool::client
