#pragma once
/// Recognizes the names of columns that are known from --columns or from an earlier rotation, in
/// any letter case and spacing, and numbers the names that are repeated or empty.

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace spool {

class ColumnNames {
 public:
  /// Of two spellings of a name, the first counts.
  void add(std::string_view name);

  [[nodiscard]] bool knows(std::string_view name) const;
  /// Whether `names` are all known names and no other, in any order.
  [[nodiscard]] bool are(std::span<const std::string> names) const;
  /// Gives each known name its known spelling, unless another of `names` has that already. False if
  /// nothing has changed.
  bool respell(std::vector<std::string>& names) const;

 private:
  std::map<std::string, std::string> spellings_;  ///< by the name in lower case, without blanks
};

/// Returns distinct names that --columns accepts, such as name_2 for a repeated name and column_2
/// for an empty one. A name that changes never becomes another of `names`.
[[nodiscard]] std::vector<std::string> numbered_names(std::span<const std::string> names);

}  // namespace spool
