#pragma once
/// Tells the Framer where a TextDecoder has met characters that the input's encoding does not have.
/// The converted text itself cannot show that reliably.

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace spool {

/// Describes one buffer, and is valid until that buffer changes.
struct InvalidCharacters {
  const char* text = nullptr;
  std::vector<bool> is_invalid;  ///< It has an entry for each byte of `text`, or is empty.
  std::string encoding;

  [[nodiscard]] bool empty() const { return is_invalid.empty(); }
  /// Returns the index of the first invalid character in `part`, a piece of the buffer, or npos.
  [[nodiscard]] std::size_t find(std::string_view part) const {
    if (empty() || std::less()(part.data(), text)) return std::string_view::npos;
    const auto from = static_cast<std::size_t>(part.data() - text);
    for (std::size_t at = from; at < std::min(from + part.size(), is_invalid.size()); ++at)
      if (is_invalid[at]) return at - from;
    return std::string_view::npos;
  }
};

}  // namespace spool
