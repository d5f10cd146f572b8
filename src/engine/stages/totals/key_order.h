#pragma once
/// The order in which totals are given. It is that of jq's sort, without parsing the keys.

#include <string_view>

namespace spool {

struct TotalKey {
  std::string_view text;
  bool is_json = false;  ///< The text is compact JSON, and not the bytes of a string.
};

/// Booleans come first, and then numbers by value, strings by their bytes, and arrays by their
/// elements.
[[nodiscard]] bool key_precedes(TotalKey a, TotalKey b);

}  // namespace spool
