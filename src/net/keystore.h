#pragma once
/// Converts truststores and keystores to PEM in memory.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool::net {

struct Keystore {
  std::string certificates;  ///< the key's certificate comes first
  std::string key;           ///< empty if there is none
  bool has_jks_key = false;  ///< which read_jks_key() reads
};

/// Reads PEM, PKCS12 or JKS, recognized by content. The caller adds the file name to an error.
[[nodiscard]] Result<Keystore> read_keystore(std::string_view bytes, const std::string& password);
/// The first private key of a JKS file, with its certificate chain.
[[nodiscard]] Result<Keystore> read_jks_key(std::string_view bytes,
                                            const std::string& key_password);

}  // namespace spool::net
