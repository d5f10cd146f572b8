#pragma once
/// The largest record that a producer accepts.

#include <cstddef>

#include "log/lookup.h"

namespace spool {

/// Of its key, value and headers. Its batch must still be readable if it is compressed.
inline constexpr std::size_t kRecordBytesMax = std::size_t{250} << 20;
static_assert(kRecordBytesMax + (std::size_t{4} << 20) < kDecompressedBytesMax);

}  // namespace spool
