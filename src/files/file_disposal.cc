#include "files/file_disposal.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

#include <fmt/format.h>

#include "files/file_names.h"

namespace spool {
namespace {

constexpr std::string_view kLeavingPrefix = ".spool-done.";

std::string name_before_leaving(const TrackedFile& file) {
  const std::string name = file.path.substr(folder_name(file.path).size());
  return name.starts_with(kLeavingPrefix) ? name.substr(kLeavingPrefix.size()) : name;
}

/// Never replaces a file: a name that is taken gets a number. Returns the new path.
Result<std::string> rename_beside(const std::string& from, const std::string& wanted) {
  for (int number = 0;; ++number) {
    std::string to = number == 0 ? wanted : fmt::format("{}.{}", wanted, number);
    int done = ::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE);
    if (done != 0 && errno == EINVAL) {  // as on NFS
      if (::access(to.c_str(), F_OK) == 0) continue;
      done = ::rename(from.c_str(), to.c_str());
    }
    if (done == 0) return to;
    if (errno != EEXIST)
      return fail(Error{errno == ENOENT ? Errc::kDeleted : Errc::kIo, errno,
                        fmt::format("--after: cannot move '{}' to '{}'", from, to)});
  }
}

}  // namespace

std::string_view reason_to_stay(const TrackedFile& file) {
  std::error_code ignored;
  if (file.fate == TrackedFile::Fate::kLacking) return "not all of its records may be stored";
  if (file.twinned) return "its copy would then be loaded as a new file";
  return std::filesystem::is_symlink(file.origin, ignored) ? "it is named by a symbolic link" : "";
}

Result<void> prepare_destination(const std::string& folder, const TrackedFile& file,
                                 const FileFinder& finder) {
  const std::string name = folder + '/' + name_before_leaving(file);
  if (finder.covers(absolute_name(name)) || real_name(name) == file.home)
    return fail(Errc::kUsage, fmt::format("--after: '{}' would be loaded again; choose a folder "
                                          "that the arguments do not match",
                                          name));
  std::error_code problem;
  std::filesystem::create_directories(folder, problem);
  if (!problem) return {};
  return fail(
      Error{Errc::kIo, problem.value(), fmt::format("--after: cannot create '{}'", folder)});
}

Result<void> dispose_of(TrackedFile& file, const std::string& folder) {
  const std::string name = name_before_leaving(file);
  TRY_ASSIGN(const auto open, OpenFile::open(file.path, file.version.id));
  if (file.path == folder_name(file.path) + name) {
    TRY_ASSIGN(file.path, rename_beside(file.path, fmt::format("{}{}{}", folder_name(file.path),
                                                               kLeavingPrefix, name)));
  }
  if (const auto now = version_of(file.path); now && now->id != file.version.id) {
    // Another file took the name just before the rename.
    TRY(rename_beside(file.path, folder_name(file.path) + name));
    return {};
  }
  if (open->writers() == OpenFile::Writers::kSome || version_of(file.path) != file.version)
    return {};
  if (!folder.empty()) {
    TRY(rename_beside(file.path, folder + '/' + name));
  } else if (::unlink(file.path.c_str()) != 0) {
    return fail(Error{Errc::kIo, errno, fmt::format("--after: cannot delete '{}'", file.path)});
  }
  file.gone = true;
  file.open.reset();
  return {};
}

}  // namespace spool
