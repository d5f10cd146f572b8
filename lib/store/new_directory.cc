#include "store/new_directory.h"

#include <sys/stat.h>
#include <unistd.h>

#include "io/umask.h"

namespace spool {
namespace {

constexpr std::uint32_t kPrivateDirMode = 0700;

bool is_below_home(const std::string& path, const std::string& home) {
  return !home.empty() && (path + "/").starts_with(home + "/");
}

}  // namespace

Result<void> make_dirs(Fs& fs, const std::string& path, const std::string& home) {
  const std::string parent = parent_path(path);
  if (auto there = fs.stat(parent); !there) {
    if (there.error().code != Errc::kNotFound) return fail(there.error());
    TRY(make_dirs(fs, parent, home));
  }
  auto made = fs.make_dir(path, is_below_home(path, home) ? kPrivateDirMode : 0);
  if (!made && made.error().code != Errc::kExists) return made;
  return fs.sync_dir(parent);
}

Result<void> make_dirs_for_copy(Fs& fs, const std::string& path, const std::string& home,
                                const std::optional<std::string>& source) {
  if (const auto there = fs.stat(path); there || there.error().code != Errc::kNotFound) return {};
  struct stat from{};
  const std::uint32_t mode = source && ::stat(source->c_str(), &from) == 0 ? from.st_mode : 0;
  if ((mode & S_IXOTH) != 0 || is_below_home(path, home)) return make_dirs(fs, path, home);
  const std::string parent = parent_path(path);
  if (!fs.stat(parent)) TRY(make_dirs(fs, parent, home));
  const auto made = fs.make_dir(path, kPrivateDirMode);
  if (!made) return made.error().code == Errc::kExists ? Result<void>() : made;
  // The copy of a group's directory is open to the same group, and stays private if that fails.
  if ((mode & S_IXGRP) != 0 && ::lchown(path.c_str(), static_cast<uid_t>(-1), from.st_gid) == 0)
    (void)::chmod(path.c_str(), kPrivateDirMode | under_umask(mode & (S_ISGID | S_IRWXG)));
  return fs.sync_dir(parent);
}

}  // namespace spool
