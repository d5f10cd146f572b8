#pragma once
/// Says which partition is being read, and how much more of it. Partitions are read in turns, and a
/// round gives each partition one turn.

#include <cstdint>
#include <list>

namespace spool {

/// `Reader` is a PartitionReader.
template <class Reader>
struct ReadTurn {
  /// With more partitions, each releases its file and memory between turns.
  static constexpr std::size_t kUnparkedMax = 32;

  typename std::list<Reader>::iterator at;  ///< The partition whose turn it is.
  std::int64_t bytes = 0;     ///< A whole turn reads about this many bytes of batches.
  std::int64_t left = bytes;  ///< The current turn has this many bytes left.

  /// Closes the current partition if it is finished, and begins the turn of the next one, of
  /// `partitions` in all.
  void advance(std::size_t partitions) {
    if (at->finished) {
      at->close();
    } else if (partitions > kUnparkedMax) {
      at->park();
    }
    skip();
  }
  /// Begins the next turn, and leaves the current partition as it is.
  void skip() {
    ++at;
    left = bytes;
  }
};

}  // namespace spool
