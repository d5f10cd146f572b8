#include "io/nameless_file.h"

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

#include "io/fs.h"

namespace spool {

Result<int> open_nameless(const std::string& dir) {
  int fd = ::open(dir.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (fd >= 0) return fd;
  // Not every file system knows files without a name.
  std::string path = join_path(dir, "spool.held-XXXXXX");
  fd = ::mkostemp(path.data(), O_CLOEXEC);
  if (fd < 0) {
    Error error = system_error(errno, "cannot make a temporary file in '" + dir + "'");
    if (error.code == Errc::kNotFound) error.code = Errc::kIo;  // no topic or group is missing
    return fail(std::move(error));
  }
  ::unlink(path.c_str());
  return fd;
}

}  // namespace spool
