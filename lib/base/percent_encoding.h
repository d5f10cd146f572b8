#pragma once
/// The percent-encoding of RFC 3986. Thread-safe.

#include <string>
#include <string_view>

namespace spool {

/// Encodes every byte except ASCII letters, digits and the characters in `kept`. By default these
/// are the unreserved characters of a URL.
[[nodiscard]] std::string percent_encode(std::string_view text, std::string_view kept = "-._~");
/// Keeps a percent sign that starts no escape.
[[nodiscard]] std::string percent_decode(std::string_view text);

}  // namespace spool
