#pragma once
/// Parses JSON values with simdjson.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <simdjson.h>

namespace spool {

using JsonElement = simdjson::dom::element;

/// Owns the value that it parsed last. Not thread-safe; must not move while that value is in use.
class JsonDocument {
 public:
  /// Null if `text` is not JSON. The same text twice in a row is parsed only once.
  [[nodiscard]] const JsonElement* parse(std::string_view text);

 private:
  simdjson::dom::parser parser_;
  std::string padded_;
  std::size_t size_ = 0;  ///< of the text in padded_
  JsonElement root_;
  bool valid_ = false;
};

/// simdjson drops the sign of the integer -0. If valid JSON may contain one, returns an equivalent
/// text that keeps it.
[[nodiscard]] std::optional<std::string> respell_negative_zero(std::string_view text);

}  // namespace spool
