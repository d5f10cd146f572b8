#include "client/login.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "client/connection.h"
#include "client/scram.h"
#include "protocol/errors.h"
#include "protocol/messages/sasl.h"

namespace spool::client {

namespace {

using kafka::ErrorCode;

constexpr std::string_view kTokenShown = "[token]";
/// A refused token that is older may only have expired or been revoked, so a new one is tried.
constexpr std::int64_t kFreshTokenMs = 5000;

struct Mechanism {
  std::string_view name;
  std::optional<Scram::Hash> scram;  ///< else PLAIN
};
constexpr auto kMechanisms = std::to_array<Mechanism>({
    {"PLAIN", std::nullopt},
    {"SCRAM-SHA-256", Scram::Hash::kSha256},
    {"SCRAM-SHA-512", Scram::Hash::kSha512},
});

const Mechanism* find_mechanism(std::string_view name) {
  const auto at = std::find_if(kMechanisms.begin(), kMechanisms.end(),
                               [&](const Mechanism& m) { return m.name == name; });
  return at == kMechanisms.end() ? nullptr : &*at;
}

Unexpected refused(const Connection& server, std::string_view why) {
  Error error{Errc::kLoginRefused, 0,
              fmt::format("SASL authentication with the broker at {} failed: {}",
                          net::format_address(server.address()), why)};
  if (is_login_throttled(why)) {
    error.code = Errc::kUnreachable;
    error.subject = kLoginThrottled;
  }
  return fail(std::move(error));
}

std::string listed(const std::vector<std::string_view>& names) {
  std::string out;
  for (const std::string_view name : names)
    out += (out.empty() ? "" : ", ") + std::string(name);
  return out;
}

Result<void> agree(Connection& server, const Login& login) {
  if (server.version_of(kafka::ApiKey::kSaslHandshake) < 1 ||
      server.version_of(kafka::ApiKey::kSaslAuthenticate) < 0)
    return refused(server, "it does not support SASL, or is older than Kafka 1.0");
  kafka::SaslHandshakeRequest request;
  request.mechanism = login.mechanism;
  TRY_ASSIGN(const auto told, server.call<kafka::SaslHandshakeResponse>(request));
  if (told.error_code == ErrorCode::kNone) return {};
  if (told.error_code == ErrorCode::kUnsupportedSaslMechanism)
    return refused(server, fmt::format("it supports {}, but sasl.mechanism is {}",
                                       listed(told.mechanisms), login.mechanism));
  return refused(server, kafka::error_text(told.error_code));
}

/// One message there and one back.
Result<std::string> answer_to(Connection& server, std::string_view text,
                              std::int64_t* lifetime_ms = nullptr) {
  kafka::SaslAuthenticateRequest request;
  request.auth_bytes = as_bytes(text);
  TRY_ASSIGN(const auto told, server.call<kafka::SaslAuthenticateResponse>(request));
  if (lifetime_ms != nullptr) *lifetime_ms = told.session_lifetime_ms;
  if (told.error_code == ErrorCode::kNone) return std::string(as_text(told.auth_bytes));
  const std::string_view why = told.error_message.value_or(std::string_view());
  return refused(server, why.empty() ? kafka::error_text(told.error_code) : why);
}

Result<void> prove(Connection& server, Scram& scram) {
  TRY_ASSIGN(const std::string first, answer_to(server, scram.first()));
  const auto answer = scram.last(first);
  if (!answer) return refused(server, answer.error().context);
  TRY_ASSIGN(const std::string last, answer_to(server, *answer));
  if (const auto checked = scram.check(last); !checked)
    return refused(server, checked.error().context);
  return {};
}

/// RFC 7628. A server that refuses the token answers with a JSON object that says why.
Result<std::int64_t> present_token(Connection& server, const Login& login,
                                   const std::function<bool()>& give_up) {
  std::int64_t age_ms = 0;
  TRY_ASSIGN(const std::string token, login.bearer->source.token(give_up, &age_ms));
  TRY(agree(server, login));
  std::int64_t lifetime_ms = 0;
  const auto answer =
      answer_to(server, fmt::format("n,,\1auth=Bearer {}\1{}\1", token, login.bearer->extensions),
                &lifetime_ms);
  if (answer && answer->empty()) return lifetime_ms;
  login.bearer->source.forget(token);
  Error error =
      answer ? *refused(server, "it refused the token: " + *answer).error() : answer.error();
  if (error.code == Errc::kLoginRefused && age_ms > kFreshTokenMs) error.code = Errc::kUnreachable;
  for (std::size_t at = 0; token.size() > kTokenShown.size() &&
                           (at = error.context.find(token, at)) != std::string::npos;)
    error.context.replace(at, token.size(), kTokenShown);
  return fail(std::move(error));
}

}  // namespace

bool is_login_throttled(std::string_view reply) {
  return reply.find("Too many connects") != std::string_view::npos;
}

bool knows_mechanism(std::string_view name) {
  return find_mechanism(name) != nullptr;
}

Result<std::int64_t> log_in(Connection& server, const Login& login,
                            const std::function<bool()>& give_up) {
  if (login.bearer) return present_token(server, login, give_up);
  const Mechanism* const mechanism = find_mechanism(login.mechanism);
  if (mechanism == nullptr)
    return fail(Errc::kUnsupported,
                fmt::format("SASL mechanism {} is not supported", login.mechanism));
  TRY(agree(server, login));
  const auto with_hint = [](Error error) {
    if (error.code == Errc::kLoginRefused) error.hints.emplace_back(kPasswordHint);
    return error;
  };
  if (mechanism->scram) {
    TRY_ASSIGN(const net::OpenSsl* const library, net::load_openssl());
    Scram scram(*library, *mechanism->scram, login.user, login.password,
                Scram::new_nonce(*library));
    TRY(prove(server, scram).map_error(with_hint));
    return 0;
  }
  std::string plain(1, '\0');
  plain += login.user;
  plain += '\0';
  plain += login.password;
  TRY(answer_to(server, plain).map_error(with_hint));
  return 0;
}

}  // namespace spool::client
