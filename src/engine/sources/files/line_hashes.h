#pragma once
/// Lets `spool produce --resume` or `-f` warn when a file was overwritten before any of it was
/// loaded, but stay silent when the user only corrected it. A correction keeps most lines, so a
/// TrackedFile has hashes of a few, and FileTracker searches the changed file for them.

#include <cstdint>
#include <string_view>

namespace spool {

/// Only the ASCII letters and digits of a line count, so a change of the separator, the quotes or
/// the encoding keeps its hash. Lines without any, repeated lines and an unfinished last line are
/// ignored.
struct LineHashes {
  /// Up to four hashes of 15 bits, none of which is 0. The value is saved in the resume file.
  std::int64_t bits = 0;

  /// Hashes up to four lines, spread evenly over the first 32 of `start`. If there are more than
  /// two, it leaves out the first, which may be a header that other files share.
  [[nodiscard]] static LineHashes of(std::string_view start);
  struct Match {
    int kept = 0;     ///< How many of the hashed lines were found.
    int missing = 0;  ///< How many were not.
  };
  /// Searches the first 256 lines of `start`, in any order, since a correction may insert lines.
  [[nodiscard]] Match find_in(std::string_view start) const;
};

}  // namespace spool
