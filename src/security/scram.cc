#include "security/scram.h"

#include "base/check.h"
#include "base/encoding.h"
#include "net/openssl.h"

namespace spool::security {

namespace {

constexpr std::size_t kScramNonceBytes = 24;

const unsigned char* input_of(std::string_view text) {
  // To HMAC(), a null key is not an empty one.
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

unsigned char* output_of(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

int length_of(std::string_view text) {
  return static_cast<int>(text.size());
}

const EVP_MD* digest_of(const net::OpenSsl& o, ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? o.EVP_sha256() : o.EVP_sha512();
}

std::string exclusive_or(std::string a, std::string_view b) {
  for (std::size_t i = 0; i < a.size(); ++i)
    a[i] = static_cast<char>(a[i] ^ b[i]);
  return a;
}

}  // namespace

Result<ScramCrypto> ScramCrypto::load(ScramMechanism mechanism) {
  TRY_ASSIGN(const net::OpenSsl* const o, net::load_openssl());
  return ScramCrypto(*o, mechanism);
}

std::size_t ScramCrypto::hash_bytes() const {
  return mechanism_ == ScramMechanism::kSha256 ? SHA256_DIGEST_LENGTH : SHA512_DIGEST_LENGTH;
}

std::string ScramCrypto::hash(std::string_view text) const {
  std::string out(hash_bytes(), '\0');
  CHECK(o_->EVP_Digest(input_of(text), text.size(), output_of(out), nullptr,
                       digest_of(*o_, mechanism_), nullptr) == 1);
  return out;
}

std::string ScramCrypto::hmac(std::string_view key, std::string_view text) const {
  std::string out(hash_bytes(), '\0');
  CHECK(o_->HMAC(digest_of(*o_, mechanism_), input_of(key), length_of(key), input_of(text),
                 text.size(), output_of(out), nullptr) != nullptr);
  return out;
}

bool ScramCrypto::equal(std::string_view a, std::string_view b) const {
  return a.size() == b.size() && o_->CRYPTO_memcmp(input_of(a), input_of(b), a.size()) == 0;
}

std::string ScramCrypto::new_salt() const {
  std::string out(kScramSaltBytes, '\0');
  CHECK(o_->RAND_bytes(output_of(out), length_of(out)) == 1);
  return out;
}

std::string ScramCrypto::new_nonce() const {
  return to_base64(new_salt().substr(0, kScramNonceBytes));
}

std::string ScramCrypto::salted_password(std::string_view password, std::string_view salt,
                                         std::int32_t iterations) const {
  std::string out(hash_bytes(), '\0');
  CHECK(o_->PKCS5_PBKDF2_HMAC(password.data(), length_of(password), input_of(salt), length_of(salt),
                              iterations, digest_of(*o_, mechanism_), length_of(out),
                              output_of(out)) == 1);
  return out;
}

ScramVerifier ScramCrypto::verifier(std::string_view salted, std::string_view salt,
                                    std::int32_t iterations) const {
  return {.salt = std::string(salt),
          .stored_key = hash(hmac(salted, "Client Key")),
          .server_key = hmac(salted, "Server Key"),
          .iterations = iterations};
}

std::string ScramCrypto::proof(std::string_view salted, std::string_view transcript) const {
  const std::string client_key = hmac(salted, "Client Key");
  return exclusive_or(hmac(hash(client_key), transcript), client_key);
}

bool ScramCrypto::verify(const ScramVerifier& stored, std::string_view transcript,
                         std::string_view client_proof) const {
  if (client_proof.size() != hash_bytes()) return false;
  const std::string client_key = exclusive_or(hmac(stored.stored_key, transcript), client_proof);
  return equal(hash(client_key), stored.stored_key);
}

std::string escape_scram_name(std::string_view name) {
  std::string out;
  for (const char c : name) {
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

std::optional<std::string> unescape_scram_name(std::string_view text) {
  if (text.empty()) return std::nullopt;
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '=') {
      out += text[i];
      continue;
    }
    const std::string_view code = text.substr(i + 1, 2);
    if (code != "2C" && code != "3D") return std::nullopt;
    out += code == "2C" ? ',' : '=';
    i += code.size();
  }
  return out;
}

}  // namespace spool::security
