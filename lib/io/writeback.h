#pragma once
/// Lets the disk work while a file grows, so that a later sync has little left to do.

#include <cstdint>
#include <fcntl.h>

#include "io/fs.h"

namespace spool {

/// After the bytes [from, to) were written: starts writing back each block of `block_bytes` that
/// they have completed. This is only a hint. The sync still reports any error.
inline void start_writeback(const File& file, std::int64_t from, std::int64_t to,
                            std::int64_t block_bytes) {
  from -= from % block_bytes;
  to -= to % block_bytes;
  if (to > from && file.descriptor() >= 0)
    (void)::sync_file_range(file.descriptor(), from, to - from, SYNC_FILE_RANGE_WRITE);
}

}  // namespace spool
