#pragma once
/// The computations and encodings of SCRAM (RFC 5802, RFC 7677), for clients and brokers. As in
/// Kafka, names and passwords are used as UTF-8 without SASLprep.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "security/state.h"

namespace spool::net {
struct OpenSsl;
}

namespace spool::security {

/// The range that Kafka accepts for a stored credential.
inline constexpr std::int32_t kScramIterationsMin = 4096;
inline constexpr std::int32_t kScramIterationsMax = 16384;
inline constexpr std::size_t kScramSaltBytes = 32;

/// Stateless and cheap to copy. The strings hold raw bytes.
class ScramCrypto {
 public:
  ScramCrypto(const net::OpenSsl& o, ScramMechanism mechanism) : o_(&o), mechanism_(mechanism) {}
  /// Fails if OpenSSL is not installed.
  [[nodiscard]] static Result<ScramCrypto> load(ScramMechanism mechanism);

  [[nodiscard]] ScramMechanism mechanism() const { return mechanism_; }
  [[nodiscard]] std::size_t hash_bytes() const;
  [[nodiscard]] std::string hash(std::string_view text) const;
  [[nodiscard]] std::string hmac(std::string_view key, std::string_view text) const;
  /// Takes the same time wherever two strings of one length differ.
  [[nodiscard]] bool equal(std::string_view a, std::string_view b) const;

  [[nodiscard]] std::string new_salt() const;
  [[nodiscard]] std::string new_nonce() const;
  /// Takes milliseconds.
  [[nodiscard]] std::string salted_password(std::string_view password, std::string_view salt,
                                            std::int32_t iterations) const;
  [[nodiscard]] ScramVerifier verifier(std::string_view salted, std::string_view salt,
                                       std::int32_t iterations) const;
  /// `transcript` is the RFC's AuthMessage.
  [[nodiscard]] std::string proof(std::string_view salted, std::string_view transcript) const;
  [[nodiscard]] bool verify(const ScramVerifier& stored, std::string_view transcript,
                            std::string_view client_proof) const;

 private:
  const net::OpenSsl* o_;
  ScramMechanism mechanism_;
};

/// Commas and equals signs in a user name are sent as =2C and =3D.
[[nodiscard]] std::string escape_scram_name(std::string_view name);
/// nullopt for an empty name or any other escape.
[[nodiscard]] std::optional<std::string> unescape_scram_name(std::string_view text);

}  // namespace spool::security
