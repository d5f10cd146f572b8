#pragma once
/// Parses, orders and prints JSON values as jq does.

#include <compare>
#include <cstddef>
#include <map>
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

/// Valid JSON with every number turned into a string of its text.
[[nodiscard]] std::string quote_json_numbers(std::string_view text);
/// simdjson drops the sign of the integer -0. If valid JSON may contain one, returns an equivalent
/// text that keeps it.
[[nodiscard]] std::optional<std::string> respell_negative_zero(std::string_view text);
/// Whether valid JSON may have a number that a double or an integer does not hold exactly.
[[nodiscard]] bool may_have_inexact_number(std::string_view text);

/// The last of duplicate names wins.
[[nodiscard]] std::map<std::string_view, JsonElement> sorted_json_members(JsonElement value);

/// jq's order, except that 64-bit integers are exact.
[[nodiscard]] std::partial_ordering compare_json(JsonElement a, JsonElement b);
/// As `jq -c` of jq 1.6 prints it, except that 64-bit integers are exact. `written` is the same
/// value from quote_json_numbers(); with it, a number that would change is printed as it was.
void append_compact_json(JsonElement value, std::string& out,
                         std::optional<JsonElement> written = {});

}  // namespace spool
