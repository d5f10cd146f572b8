#pragma once
/// Fuzz target for config files: text decoding, properties, JAAS, PEM and JKS.

#include "base/check.h"
#include "base/decode_text.h"
#include "base/keystore_formats.h"
#include "client/config/settings.h"

namespace spool::test {

inline void fuzz_properties(std::string_view input) {
  if (const auto text = decode_text(input, "f")) CHECK(text->find('\r') == std::string::npos);
  remote::Settings settings;
  const auto read = remote::read_settings(input, "f", std::nullopt, settings);
  CHECK(read || read.error().context.starts_with("'f', line "));
  (void)pem_blocks(input, "CERTIFICATE");
  if (parse_jks(input)) (void)jks_digest_input(input, input);
}

}  // namespace spool::test
