#include "base/keystore_formats.h"

#include <bit>
#include <cstdint>

#include <fmt/format.h>

namespace spool {
namespace {

/// Removes one DER element from `der` and returns its contents; empty if it is truncated.
std::string_view take_der(std::string_view& der) {
  if (der.size() < 2) return {};
  std::size_t size = static_cast<std::uint8_t>(der[1]);
  const std::size_t header = size < 0x80 ? 2 : 2 + (size & 0x7F);
  if (header > 2) size = 0;
  for (const char c : der.substr(2, header - 2))
    size = size << 8 | static_cast<std::uint8_t>(c);
  if (header > der.size() || size > der.size() - header) return {};
  const std::string_view contents = der.substr(header, size);
  der.remove_prefix(header + size);
  return contents;
}

/// The data of an EncryptedPrivateKeyInfo whose algorithm is 1.3.6.1.4.1.42.2.17.1.1.
std::string_view jks_encrypted_key(std::string_view der) {
  std::string_view info = take_der(der);
  std::string_view algorithm = take_der(info);
  if (take_der(algorithm) != "\x2B\x06\x01\x04\x01\x2A\x02\x11\x01\x01") return {};
  return take_der(info);
}

}  // namespace

bool is_jks(std::string_view bytes) {
  return bytes.starts_with("\xFE\xED\xFE\xED") || bytes.starts_with("\xCE\xCE\xCE\xCE");
}

std::optional<JksEntries> parse_jks(std::string_view bytes) {
  constexpr std::size_t kKeyEntry = 1, kCertificateEntry = 2;
  bool ok = is_jks(bytes);
  const auto take = [&](std::size_t size) {
    const std::string_view field = bytes.substr(0, size);
    ok = ok && field.size() == size;
    bytes.remove_prefix(field.size());
    return field;
  };
  const auto integer = [&](std::size_t size) {
    std::size_t value = 0;
    for (const char c : take(size))
      value = value << 8 | static_cast<std::uint8_t>(c);
    return value;
  };
  take(4);
  const std::size_t version = integer(4);
  JksEntries out;
  for (std::size_t left = integer(4); ok && left > 0; --left) {
    const std::size_t tag = integer(4);
    if (tag != kKeyEntry && tag != kCertificateEntry) return std::nullopt;
    take(integer(2) + 8);  // the alias and the creation time
    std::size_t chain = 1;
    const bool first_key = tag == kKeyEntry && !out.has_key;
    if (tag == kKeyEntry) {
      out.has_key = true;
      const std::string_view key = take(integer(4));
      if (first_key) out.encrypted_key = jks_encrypted_key(key);
      chain = integer(4);
    }
    for (std::size_t i = 0; ok && i < chain; ++i) {
      if (version > 1) take(integer(2));  // the certificate type
      const std::string_view der = take(integer(4));
      if (i == 0) out.certificates.push_back(der);
      if (first_key) out.chain.push_back(der);
    }
  }
  if (!ok || bytes.size() != kJksDigestBytes) return std::nullopt;
  return out;
}

std::string jks_password(std::string_view password) {
  std::string out;
  for (std::size_t i = 0; i < password.size();) {
    const auto lead = static_cast<std::uint8_t>(password[i++]);
    unsigned code = lead & (0xFFU >> std::countl_one(lead));
    for (int n = std::countl_one(lead); n > 1 && i < password.size(); --n)
      code = code << 6 | (static_cast<std::uint8_t>(password[i++]) & 0x3FU);
    out += {static_cast<char>(code >> 8), static_cast<char>(code)};
  }
  return out;
}

std::string jks_digest_input(std::string_view bytes, std::string_view password) {
  return jks_password(password)
      .append("Mighty Aphrodite")
      .append(bytes.substr(0, bytes.size() - kJksDigestBytes));
}

std::string pem_blocks(std::string_view text, std::string_view label) {
  const auto until = [&](std::string_view mark) {
    const std::string_view before = text.substr(0, text.find(mark));
    text.remove_prefix(before.size() + (before.size() < text.size() ? mark.size() : 0));
    return before;
  };
  std::string out;
  for (until("-----BEGIN "); !text.empty(); until("-----BEGIN ")) {
    const std::string_view name = until("-----");
    const std::string_view body = until("-----END ");
    if (text.empty() || !name.ends_with(label)) continue;
    out += fmt::format("-----BEGIN {}-----", name);
    if (body.find(':') != std::string_view::npos) {
      out += body;  // a traditional encrypted key, whose header lines must stay
    } else {
      std::size_t column = 0;
      for (const char c : body) {
        if (c <= ' ') continue;
        if (column++ % 64 == 0) out += '\n';
        out += c;
      }
      out += '\n';
    }
    out += fmt::format("-----END {}-----\n", name);
  }
  return out;
}

}  // namespace spool
