#pragma once
/// Finds the name that a user probably meant, for the "did you mean" of an error message.

#include <cstddef>
#include <limits>
#include <string>
#include <string_view>

namespace spool {

/// Returns the number of typing errors between two names. A missing, extra or wrong byte counts as
/// one error, and so does a swap of two adjacent bytes. The time grows with the product of the
/// lengths.
[[nodiscard]] std::size_t edit_distance(std::string_view a, std::string_view b);

/// Chooses the existing name with the smallest edit distance to a name that was not found. Call
/// offer() for each existing name; the first one wins a tie. A name is ignored if the distance
/// exceeds a third of its length, or if it or the typed name has over 64 bytes. An exact match
/// cancels the suggestion, because that name must have been created since the failed look-up.
class Nearest {
 public:
  /// Borrows `typed`.
  explicit Nearest(std::string_view typed) : typed_(typed) {}

  void offer(std::string_view name);
  /// Returns the suggested name, or an empty string if there is none.
  [[nodiscard]] const std::string& name() const { return name_; }
  /// Returns " (did you mean 'NAME'?)" for the end of a message, or an empty string.
  [[nodiscard]] std::string question() const;

 private:
  std::string_view typed_;
  std::string name_;
  std::size_t distance_ = std::numeric_limits<std::size_t>::max();
};

}  // namespace spool
