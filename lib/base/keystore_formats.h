#pragma once
/// The parts of Java's keystore formats that need no cryptography.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace spool {

/// A JKS file ends with a SHA-1 digest.
inline constexpr std::size_t kJksDigestBytes = 20;

/// Whether the bytes start like a JKS or JCEKS file.
[[nodiscard]] bool is_jks(std::string_view bytes);

struct JksEntries {
  std::vector<std::string_view> certificates;  ///< in DER; of a key entry, the first of its chain
  bool has_key = false;
  /// Of the first key entry. The key is empty unless it is encrypted by JKS's own algorithm.
  std::string_view encrypted_key;
  std::vector<std::string_view> chain;
};
/// nullopt for a damaged file.
[[nodiscard]] std::optional<JksEntries> parse_jks(std::string_view bytes);

/// Converts UTF-8 to the big-endian UTF-16 that JKS hashes.
[[nodiscard]] std::string jks_password(std::string_view password);

/// The input of the digest at the end of a file that parse_jks() accepted. `password` is UTF-8.
[[nodiscard]] std::string jks_digest_input(std::string_view bytes, std::string_view password);

/// The PEM blocks whose label ends with `label`, with the line breaks that OpenSSL needs and that
/// a properties file loses.
[[nodiscard]] std::string pem_blocks(std::string_view text, std::string_view label);

}  // namespace spool
