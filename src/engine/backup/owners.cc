#include "engine/backup/owners.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/unique_fd.h"
#include "store/store.h"

namespace spool::backup {
namespace {

bool change_owner(int fd, const struct stat& now, const struct stat& wanted) {
  return (now.st_uid == wanted.st_uid && now.st_gid == wanted.st_gid) ||
         ::fchownat(fd, "", wanted.st_uid, wanted.st_gid, AT_EMPTY_PATH) == 0;
}

/// The folder's owner can put a link to any file there, so this goes by descriptors, and skips
/// symbolic links and files with several names.
Result<void> copy_owners_in(Fs& fs, const std::string& from, const std::string& to, int folder) {
  TRY_ASSIGN(const auto entries, fs.list(to));
  for (const DirEntry& entry : entries) {
    const UniqueFd fd(::openat(folder, entry.name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    struct stat now{};
    if (::fstat(fd.get(), &now) != 0) continue;
    const bool is_partition = S_ISDIR(now.st_mode) && is_partition_folder(entry.name);
    if (!is_partition && (!S_ISREG(now.st_mode) || now.st_nlink != 1)) continue;
    const std::string original = join_path(from, entry.name);
    struct stat wanted{};
    if (::stat(original.c_str(), &wanted) == 0 ||
        (now.st_uid == 0 && ::fstat(folder, &wanted) == 0))
      change_owner(fd.get(), now, wanted);
    if (is_partition) TRY(copy_owners_in(fs, original, join_path(to, entry.name), fd.get()));
  }
  return {};
}

}  // namespace

bool copy_owner(const std::string& from, const std::string& to) {
  if (::geteuid() != 0) return true;
  const UniqueFd fd(::open(to.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  struct stat now{};
  struct stat wanted{};
  return ::fstat(fd.get(), &now) == 0 && ::stat(from.c_str(), &wanted) == 0 &&
         change_owner(fd.get(), now, wanted);
}

Result<void> copy_entry_owners(Fs& fs, const std::string& from, const std::string& to) {
  if (::geteuid() != 0) return {};
  const UniqueFd fd(::open(to.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  return copy_owners_in(fs, from, to, fd.get());
}

}  // namespace spool::backup
