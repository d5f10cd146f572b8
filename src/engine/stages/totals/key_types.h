#pragma once
/// Makes `1` and `"1"` one key in a key of several parts, which is a JSON array. A row keeps the
/// spelling that it had first, so a search that misses tries the other spellings.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace spool {

/// Remembers which parts have had a number or a boolean, and which have had one as a string. So
/// input in which each part keeps its type costs no second search.
class KeyTypes {
 public:
  void note(std::string_view key);
  /// Notes the key, and returns its other spellings that an earlier key may have had.
  [[nodiscard]] std::vector<std::string> other_spellings(std::string_view key);

 private:
  enum Spelling : std::uint8_t { kBare = 1, kQuoted = 2 };
  std::vector<std::uint8_t> seen_;  ///< It has the Spelling bits of each part.
};

/// Returns the one spelling that all spellings of such a key share.
[[nodiscard]] std::string bare_spelling(std::string_view key);

}  // namespace spool
