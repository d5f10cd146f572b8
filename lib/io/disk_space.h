#pragma once
/// The disk space of an open file and of its file system. The file must have a descriptor.

#include "io/fs.h"

namespace spool {

/// In bytes.
struct DiskSpace {
  std::int64_t total = 0;
  std::int64_t available = 0;
  std::int64_t allocated = 0;  ///< to the file
};

[[nodiscard]] Result<DiskSpace> disk_space(const File& file);

/// Allocates the range without writing it, and extends the file if necessary.
[[nodiscard]] Result<void> preallocate(File& file, std::int64_t at, std::int64_t bytes);

}  // namespace spool
