#pragma once
/// Checksums of a few lines near the start of a text. They tell a correction, which keeps most
/// lines, from other text. Only ASCII letters and digits count, so that a conversion keeps them
/// all.

#include <cstdint>
#include <string_view>

namespace spool {

struct LineHashes {
  std::int64_t bits = 0;  ///< saved: up to four checksums of 15 bits, none of them 0

  [[nodiscard]] static LineHashes of(std::string_view start);
  struct Match {
    int kept = 0;
    int missing = 0;
  };
  [[nodiscard]] Match find_in(std::string_view start) const;
};

}  // namespace spool
