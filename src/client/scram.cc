#include "client/scram.h"

#include <optional>

#include <fmt/format.h>

#include "base/encoding.h"
#include "base/text_file.h"

namespace spool::client {

namespace {

/// No channel is bound; "biws" is the same in base64.
constexpr std::string_view kHead = "n,,";
constexpr std::string_view kHeadAgain = "c=biws";
/// Kafka has 4,096 to 16,384; each takes a microsecond.
constexpr int kIterationsMin = 4096;
constexpr int kIterationsMax = 10'000'000;

/// The value of `NAME=VALUE` in a message, whose parts are divided by commas.
std::optional<std::string_view> part(std::string_view message, char name) {
  while (!message.empty()) {
    const std::size_t comma = message.find(',');
    const std::string_view one = message.substr(0, comma);
    if (one.size() >= 2 && one[0] == name && one[1] == '=') return one.substr(2);
    if (comma == std::string_view::npos) break;
    message.remove_prefix(comma + 1);
  }
  return std::nullopt;
}

}  // namespace

Scram::Scram(const net::OpenSsl& o, Hash hash, std::string_view user, std::string password,
             std::string nonce)
    : crypto_(o, hash),
      password_(std::move(password)),
      nonce_(std::move(nonce)),
      bare_(fmt::format("n={},r={}", security::escape_scram_name(user), nonce_)) {}

std::string Scram::new_nonce(const net::OpenSsl& o) {
  return security::ScramCrypto(o, Hash::kSha256).new_nonce();
}

std::string Scram::first() const {
  return std::string(kHead) + bare_;
}

Result<std::string> Scram::last(std::string_view server_first) {
  const auto nonce = part(server_first, 'r');
  const auto salt = from_base64(part(server_first, 's').value_or(""));
  int iterations = 0;
  if (!nonce || !salt || !number(part(server_first, 'i').value_or(""), iterations))
    return fail(Errc::kDenied, "the broker sent a malformed SCRAM message");
  if (iterations < kIterationsMin || iterations > kIterationsMax)
    return fail(Errc::kDenied,
                fmt::format("the broker's SCRAM iteration count is {}, but must be from {} to {}",
                            iterations, kIterationsMin, kIterationsMax));
  if (!nonce->starts_with(nonce_) || nonce->size() == nonce_.size())
    return fail(Errc::kDenied, "the broker's SCRAM nonce does not match");
  const std::string bare = fmt::format("{},r={}", kHeadAgain, *nonce);
  const std::string all = fmt::format("{},{},{}", bare_, server_first, bare);

  const std::string salted = crypto_.salted_password(password_, *salt, iterations);
  proof_ = crypto_.hmac(crypto_.verifier(salted, *salt, iterations).server_key, all);
  return fmt::format("{},p={}", bare, to_base64(crypto_.proof(salted, all)));
}

Result<void> Scram::check(std::string_view server_last) const {
  if (const auto error = part(server_last, 'e'))
    return fail(Errc::kDenied, fmt::format("the broker rejected the credentials: {}", *error));
  const auto proof = from_base64(part(server_last, 'v').value_or(""));
  if (!proof || !crypto_.equal(*proof, proof_))
    return fail(Errc::kDenied, "the broker's SCRAM signature is invalid");
  return {};
}

}  // namespace spool::client
