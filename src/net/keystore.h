#pragma once
/// Converts truststores and keystores to PEM in memory.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool::net {

struct Keystore {
  std::string certificates;  ///< the key's certificate comes first
  std::string key;           ///< empty if there is none
  bool has_jks_key = false;  ///< which is not read
};

/// Reads PEM, PKCS12 or JKS, recognized by content. The caller adds the file name to an error.
[[nodiscard]] Result<Keystore> read_keystore(std::string_view bytes, const std::string& password);

}  // namespace spool::net
