#include "io/disk_space.h"

#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>

namespace spool {

Result<DiskSpace> disk_space(const File& file) {
  struct statfs disk{};
  struct stat st{};
  if (::fstatfs(file.descriptor(), &disk) != 0 || ::fstat(file.descriptor(), &st) != 0) {
    const int problem = errno;
    return fail(system_error(problem, "cannot stat '" + file.path() + "'"));
  }
  const std::int64_t block = disk.f_frsize;
  return DiskSpace{.total = static_cast<std::int64_t>(disk.f_blocks) * block,
                   .available = static_cast<std::int64_t>(disk.f_bavail) * block,
                   .allocated = std::int64_t{st.st_blocks} * 512};
}

Result<void> preallocate(File& file, std::int64_t at, std::int64_t bytes) {
  const int problem = ::posix_fallocate(file.descriptor(), at, bytes);
  if (problem == 0) return {};
  return fail(system_error(problem, "cannot allocate space for '" + file.path() + "'"));
}

}  // namespace spool
