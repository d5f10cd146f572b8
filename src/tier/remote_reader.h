#pragma once
/// Reads offloaded segments with ranged requests. Small reads share a cache, and sequential ones
/// get read-ahead that grows with the distance read so far.

#include "log/segment_source.h"

namespace spool::tier {

/// One for the process, so that its memory limits hold for any number of partitions.
[[nodiscard]] SegmentSource& segment_source();

}  // namespace spool::tier
