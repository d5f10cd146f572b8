#pragma once
/// A backup holds each segment of its source as consecutive pieces, which never change. This
/// decides when the last pieces are replaced by one new file.

#include <cstdint>
#include <numeric>
#include <span>

namespace spool::backup {

/// A smaller piece is merged with whatever follows it.
inline constexpr std::int64_t kSmallPieceBytes = std::int64_t{64} << 10;

/// How many of the pieces, given by size, stay. The others are merged with the `growth` of the
/// segment since the last backup.
///
/// A closed segment becomes one piece. In an open one, each piece is larger than all later ones
/// together. Their number, and the number of times that a byte is rewritten, are therefore
/// logarithmic in the size of the segment.
[[nodiscard]] inline std::size_t pieces_to_keep(std::span<const std::int64_t> pieces,
                                                std::int64_t growth, bool closed) {
  std::int64_t later = std::accumulate(pieces.begin(), pieces.end(), growth);
  std::size_t kept = 0;
  for (const std::int64_t bytes : pieces) {
    later -= bytes;
    if (later > 0 && (closed || bytes < kSmallPieceBytes || bytes <= later)) break;
    ++kept;
  }
  return kept;
}

}  // namespace spool::backup
