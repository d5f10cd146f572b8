#include "client/jwt_assertion.h"

#include <memory>
#include <optional>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/keystore_formats.h"
#include "base/uuid.h"
#include "io/posix_fs.h"
#include "net/openssl.h"

namespace spool::client {
namespace {

constexpr std::size_t kEs256NumberBytes = 32;

/// The JSON text of each value, by the text of its name without the quotes.
using JwtMembers = std::map<std::string, std::string>;

Unexpected bad_assertion(std::string_view why, Hints hints = {}) {
  return fail(Errc::kUsage, fmt::format("cannot create the JWT assertion: {}", why),
              std::move(hints));
}

std::string_view jwt_trim(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
}

Result<std::string> read_jwt_file(const std::string& path) {
  const auto text = read_file(posix_fs(), path, std::size_t{1} << 20);
  if (!text) return bad_assertion(text.error().message());
  return std::string(jwt_trim(*text));
}

/// Splits a JSON object into its members. The issuer validates their values.
std::optional<JwtMembers> split_jwt_object(std::string_view text) {
  if (!text.starts_with('{') || !text.ends_with('}')) return std::nullopt;
  JwtMembers members;
  if (jwt_trim(text.substr(1)) == "}") return members;
  std::string_view name;
  bool quoted = false;
  for (std::size_t i = 1, start = 1, depth = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quoted || c == '"') {
      if (c == '\\') ++i;
      if (c == '"') quoted = !quoted;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (depth > 0) {
      if (c == '}' || c == ']') --depth;
    } else if (c == ':' || c == ',' || c == '}') {
      const std::string_view part = jwt_trim(text.substr(start, i - start));
      start = i + 1;
      if (part.empty() || name.empty() != (c == ':')) break;
      if (c == ':') {
        name = part;
        if (name.size() < 2 || !name.starts_with('"') || !name.ends_with('"')) break;
        continue;
      }
      members[std::string(name.substr(1, name.size() - 2))] = part;
      name = {};
      if (c == '}') return start == text.size() ? std::optional(members) : std::nullopt;
    }
  }
  return std::nullopt;
}

Result<void> read_jwt_template(const std::string& path, JwtMembers& header, JwtMembers& payload) {
  TRY_ASSIGN(const std::string text, read_jwt_file(path));
  const auto parts = split_jwt_object(text);
  for (const auto& [name, out] : {std::pair{"header", &header}, std::pair{"payload", &payload}}) {
    if (parts && !parts->contains(name)) continue;
    const auto members = parts ? split_jwt_object(parts->at(name)) : std::nullopt;
    if (!members)
      return bad_assertion(
          fmt::format(R"('{}' must be {{"header": {{...}}, "payload": {{...}}}})", path));
    *out = *members;
  }
  return {};
}

std::string jwt_string(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || c == '"' || c == '\\')
      out += fmt::format("\\u{:04x}", byte);
    else
      out += c;
  }
  return out + '"';
}

std::string encode_jwt_part(const JwtMembers& members) {
  std::string json;
  for (const auto& [name, value] : members)
    json += fmt::format(R"({}"{}":{})", json.empty() ? "{" : ",", name, value);
  return to_base64url(json + '}');
}

/// OpenSSL writes an ECDSA signature as a DER sequence of two integers. JWS has them at a fixed
/// width (RFC 7518, section 3.4).
std::string es256_from_der(std::string_view der) {
  std::string out;
  for (der.remove_prefix(2); !der.empty();) {
    const std::size_t size = static_cast<unsigned char>(der.at(1));
    const std::string padded = std::string(kEs256NumberBytes, '\0').append(der.substr(2, size));
    out += padded.substr(size);
    der = der.substr(2 + size);
  }
  CHECK(out.size() == 2 * kEs256NumberBytes);
  return out;
}

Result<std::string> sign_jwt(const JwtAssertion& settings, const std::string& text) {
  TRY_ASSIGN(const net::OpenSsl* const o, net::load_openssl());
  std::string pem = settings.key_pem;
  if (!settings.key_file.empty()) {
    auto contents = read_jwt_file(settings.key_file);
    if (!contents)
      return fail(contents.error().with_hint("check sasl.oauthbearer.assertion.private.key.file"));
    pem = std::move(*contents);
  }
  pem = pem_blocks(pem, "PRIVATE KEY");
  std::string passphrase = settings.passphrase;  // even if empty, or OpenSSL prompts
  const std::unique_ptr<BIO, decltype(o->BIO_free)> in(o->BIO_new_mem_buf(pem.c_str(), -1),
                                                       o->BIO_free);
  const std::unique_ptr<EVP_PKEY, decltype(o->EVP_PKEY_free)> key(
      o->PEM_read_bio_PrivateKey(in.get(), nullptr, nullptr, passphrase.data()), o->EVP_PKEY_free);
  o->ERR_clear_error();
  if (!key)
    return bad_assertion(
        "the private key is not PEM, or its passphrase is wrong",
        {fmt::format("check {0}.{1} and {0}.passphrase", "sasl.oauthbearer.assertion.private.key",
                     settings.key_file.empty() ? "pem" : "file")});
  if (o->EVP_PKEY_is_a(key.get(), settings.es256 ? "EC" : "RSA") != 1 ||
      (settings.es256 && o->EVP_PKEY_get_bits(key.get()) != 256))
    return bad_assertion("RS256 needs an RSA key and ES256 a P-256 key",
                         {"set sasl.oauthbearer.assertion.algorithm"});
  const std::unique_ptr<EVP_MD_CTX, decltype(o->EVP_MD_CTX_free)> context(o->EVP_MD_CTX_new(),
                                                                          o->EVP_MD_CTX_free);
  CHECK(context != nullptr);
  std::size_t size = 0;
  const auto sign = [&](char* out) {
    return o->EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(out), &size,
                             reinterpret_cast<const unsigned char*>(text.data()), text.size()) == 1;
  };
  const bool sized =
      o->EVP_DigestSignInit(context.get(), nullptr, o->EVP_sha256(), nullptr, key.get()) == 1 &&
      sign(nullptr);
  std::string signature(size, '\0');
  if (!sized || !sign(signature.data())) return bad_assertion("OpenSSL cannot sign with this key");
  signature.resize(size);
  return settings.es256 ? es256_from_der(signature) : signature;
}

}  // namespace

Result<std::string> JwtAssertion::token() const {
  if (!file.empty()) return read_jwt_file(file);
  JwtMembers header;
  JwtMembers payload;
  if (!template_file.empty()) TRY(read_jwt_template(template_file, header, payload));
  header["alg"] = jwt_string(es256 ? "ES256" : "RS256");
  header["typ"] = jwt_string("JWT");
  for (const auto& [name, value] : claims)
    payload[name] = jwt_string(value);
  const std::int64_t now = SystemClock().now().value() / 1000;
  payload["iat"] = std::to_string(now);
  payload["exp"] = std::to_string(now + expires_s);
  payload["nbf"] = std::to_string(now - not_before_s);
  if (unique_id) payload["jti"] = jwt_string(Uuid::random().text());
  const std::string text = fmt::format("{}.{}", encode_jwt_part(header), encode_jwt_part(payload));
  TRY_ASSIGN(const std::string signature, sign_jwt(*this, text));
  return fmt::format("{}.{}", text, to_base64url(signature));
}

}  // namespace spool::client
