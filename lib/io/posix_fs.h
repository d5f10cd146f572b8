#pragma once
/// The real file system. EINTR, short reads and writes, and errno end here.

#include "io/fs.h"

namespace spool {

/// One for the process; thread-safe.
[[nodiscard]] Fs& posix_fs();

/// The same for log directories: what root makes there belongs to whose folder it is in, and does
/// not lock them out.
[[nodiscard]] Fs& log_dir_fs();

/// Of the file system that has an open file. The name is empty if the kernel does not tell.
[[nodiscard]] FsKind kind_of_fs(int fd);

}  // namespace spool
