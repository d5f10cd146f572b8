#pragma once
/// Much plain text of a file, stored by two threads that take whole pieces of it (relay.h).

#include <cstdint>
#include <optional>

#include "backend/producer.h"
#include "engine/sources/files/input.h"

namespace spool {

struct FeedRules {
  char delimiter = '\n';
  std::size_t piece_max = 0;             ///< longer ones are for the careful way
  std::optional<TimestampMs> timestamp;  ///< unset: now
};

/// Stores most of what the open file has in pieces that end in the delimiter. `buffer` holds what
/// was read before and is no whole piece; on return it holds what comes next and is not stored. The
/// records that were taken; failures are the producer's, and those of reading come again.
[[nodiscard]] std::int64_t feed_run(Input& input, TopicProducer& topic, const FeedRules& rules,
                                    Buffer& buffer);

/// Of a file with less left it is not worth a thread.
inline constexpr std::int64_t kFeedBytesMin = std::int64_t{4} << 20;

}  // namespace spool
