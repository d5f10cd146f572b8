#include "client/scram.h"

#include <array>
#include <optional>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text_file.h"

namespace spool::client {

namespace {

/// No channel is bound; "biws" is the same in base64.
constexpr std::string_view kHead = "n,,";
constexpr std::string_view kHeadAgain = "c=biws";
/// Kafka has 4,096 to 16,384; each takes a microsecond.
constexpr int kIterationsMin = 4096;
constexpr int kIterationsMax = 10'000'000;
constexpr std::size_t kNonceBytes = 24;

const unsigned char* raw(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string to_base64(const net::OpenSsl& o, std::string_view bytes) {
  std::string out((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL ends it with a NUL
  const int size = o.EVP_EncodeBlock(reinterpret_cast<unsigned char*>(out.data()), raw(bytes),
                                     static_cast<int>(bytes.size()));
  out.resize(static_cast<std::size_t>(size));
  return out;
}

std::optional<std::string> from_base64(const net::OpenSsl& o, std::string_view text) {
  if (text.empty() || text.size() % 4 != 0) return std::nullopt;
  std::string out(text.size() / 4 * 3, '\0');
  const int size = o.EVP_DecodeBlock(reinterpret_cast<unsigned char*>(out.data()), raw(text),
                                     static_cast<int>(text.size()));
  if (size < 0) return std::nullopt;
  for (const char c : text.substr(text.size() - 2))
    if (c == '=') out.pop_back();
  return out;
}

/// A name may hold anything; commas and equals signs divide the message.
std::string escaped(std::string_view user) {
  std::string out;
  for (const char c : user) {
    if (c == '=') {
      out += "=3D";
    } else if (c == ',') {
      out += "=2C";
    } else {
      out += c;
    }
  }
  return out;
}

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
    : o_(o),
      digest_(hash == Hash::kSha256 ? o.EVP_sha256() : o.EVP_sha512()),
      password_(std::move(password)),
      nonce_(std::move(nonce)),
      bare_(fmt::format("n={},r={}", escaped(user), nonce_)) {}

std::string Scram::new_nonce(const net::OpenSsl& o) {
  std::array<unsigned char, kNonceBytes> bytes{};
  CHECK(o.RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
  return to_base64(o, {reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

std::string Scram::first() const {
  return std::string(kHead) + bare_;
}

std::string Scram::mac(std::string_view key, std::string_view text) const {
  std::array<unsigned char, EVP_MAX_MD_SIZE> out{};
  unsigned size = 0;
  CHECK(o_.HMAC(digest_, key.data(), static_cast<int>(key.size()), raw(text), text.size(),
                out.data(), &size) != nullptr);
  return {reinterpret_cast<const char*>(out.data()), size};
}

Result<std::string> Scram::last(std::string_view server_first) {
  const auto nonce = part(server_first, 'r');
  const auto salt = from_base64(o_, part(server_first, 's').value_or(""));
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

  std::array<unsigned char, EVP_MAX_MD_SIZE> out{};
  const std::size_t size = mac("", "").size();
  CHECK(o_.PKCS5_PBKDF2_HMAC(password_.data(), static_cast<int>(password_.size()), raw(*salt),
                             static_cast<int>(salt->size()), iterations, digest_,
                             static_cast<int>(size), out.data()) == 1);
  const std::string salted(reinterpret_cast<const char*>(out.data()), size);
  const std::string client_key = mac(salted, "Client Key");
  CHECK(o_.EVP_Digest(client_key.data(), client_key.size(), out.data(), nullptr, digest_,
                      nullptr) == 1);
  std::string proof = mac({reinterpret_cast<const char*>(out.data()), size}, all);
  for (std::size_t i = 0; i < size; ++i)
    proof[i] = static_cast<char>(proof[i] ^ client_key[i]);
  proof_ = mac(mac(salted, "Server Key"), all);
  return fmt::format("{},p={}", bare, to_base64(o_, proof));
}

Result<void> Scram::check(std::string_view server_last) const {
  if (const auto error = part(server_last, 'e'))
    return fail(Errc::kDenied, fmt::format("the broker rejected the credentials: {}", *error));
  const auto proof = from_base64(o_, part(server_last, 'v').value_or(""));
  if (!proof || proof_.empty() || *proof != proof_)
    return fail(Errc::kDenied, "the broker's SCRAM signature is invalid");
  return {};
}

}  // namespace spool::client
