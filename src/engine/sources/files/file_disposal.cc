#include "engine/sources/files/file_disposal.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

#include <climits>
#include <fmt/format.h>

#include "base/check.h"
#include "engine/sources/files/file_names.h"
#include "format/values.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

constexpr std::string_view kLeavingPrefix = ".spool-done.";

/// This much of a name is left in the hidden name, if that has to be shortened.
constexpr std::size_t kKeptNameBytes = 230;

std::string name_before_leaving(const TrackedFile& file) {
  std::string name = file.path.substr(folder_name(file.path).size());
  if (!name.starts_with(kLeavingPrefix)) return name;
  name.erase(0, kLeavingPrefix.size());
  const std::string_view active_path = base_name(file.active_path);
  const bool shortened = name.size() >= kKeptNameBytes && active_path.size() > name.size() &&
                         active_path.starts_with(name.substr(0, kKeptNameBytes));
  return shortened ? std::string(active_path) : name;
}

/// Shortens the name, between two characters, if it would be too long with the suffix.
std::string with_suffix(const std::string& path, const std::string& suffix) {
  const std::size_t most = path.size() - base_name(path).size() + NAME_MAX - suffix.size();
  std::size_t end = std::min(path.size(), most);
  while (end + 3 > most && (path[end] & 0xc0) == 0x80)
    --end;
  return path.substr(0, end) + suffix;
}

/// Renames a file and returns its new path. It never replaces a file: a name in use gets a number.
Result<std::string> rename_beside(const std::string& from, const std::string& wanted) {
  for (int number = 0;; ++number) {
    std::string to = with_suffix(wanted, number == 0 ? "" : fmt::format(".{}", number));
    int done = ::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE);
    if (done != 0 && errno == EINVAL) {  // The file system lacks that flag, as NFS does.
      if (::access(to.c_str(), F_OK) == 0) continue;
      done = ::rename(from.c_str(), to.c_str());
    }
    if (done == 0) return to;
    if (errno != EEXIST)
      return fail(Error{errno == ENOENT ? Errc::kDeleted : Errc::kIo, errno,
                        fmt::format("--after: cannot move '{}' to '{}'", from, to)});
  }
}

bool is_hidden(const TrackedFile& file) {
  return base_name(file.path).starts_with(kLeavingPrefix);
}

Result<void> keep_as(TrackedFile& file, const std::string& name) {
  if (file.progress == TrackedFile::Progress::kLeaving)
    file.progress = TrackedFile::Progress::kStored;
  if (!is_hidden(file)) return {};
  TRY_ASSIGN(file.path, rename_beside(file.path, folder_name(file.path) + name));
  file.place = file.path == file.active_path ? TrackedFile::Place::kActivePath
                                             : TrackedFile::Place::kRotated;
  return {};
}

/// Each of spool's state files begins with a line such as `spool produce 2`.
bool is_state_file(const OpenFile& open) {
  constexpr std::size_t kFirstLineMax = 32;
  constexpr auto kKinds =
      std::to_array<std::string_view>({"produce", "replay", "results", "offsets", "undo"});
  Buffer start;
  if (!open.read(0, kFirstLineMax, start)) return false;
  const auto words = split(start.text().substr(0, start.text().find('\n')), ' ');
  return words.size() == 3 && words[0] == "spool" && std::ranges::count(kKinds, words[1]) > 0 &&
         std::ranges::all_of(words[2], is_digit);
}

/// Returns whether the file has the stored text and nothing else.
Result<bool> is_all_stored(const TrackedFile& file, const OpenFile& open,
                           const FileText::Decoding& decoding) {
  TRY_ASSIGN(FileText text, FileText::open(open, decoding));
  text.set_finished();
  TextChecksum all;
  const auto read = text.skip_to(INT64_MAX, &all);
  if (!read && read.error().code != Errc::kInvalid) return fail(read.error());
  return read && text.end() && all == file.stored;
}

}  // namespace

Result<void> FileDisposal::prepare(std::span<TrackedFile* const> files) {
  if (folder_.empty()) return {};
  for (const TrackedFile* file : files) {
    if (file->begun() && !checked_folders_.empty()) continue;
    const std::string name = folder_ + '/' + name_before_leaving(*file);
    if (finder_.covers(absolute_name(name)) || real_name(name) == file->active_path)
      return fail(Errc::kUsage, fmt::format("--after: '{}' would be loaded again", name),
                  {"choose a folder that the arguments do not match"});
  }
  if (checked_folders_.insert(folder_).second) {
    std::error_code problem;
    std::filesystem::create_directories(folder_, problem);
    if (problem)
      return fail(
          Error{Errc::kIo, problem.value(), fmt::format("--after: cannot create '{}'", folder_)});
    if (::access(folder_.c_str(), W_OK | X_OK) != 0)
      return fail(Error{Errc::kIo, errno, fmt::format("--after: cannot write to '{}'", folder_)});
  }
  for (const TrackedFile* file : files) {
    const std::string from = folder_name(file->path);
    if (!applies_to(*file) || !checked_folders_.insert(from).second) continue;
    // The kernel compares the mounts before it looks at the names, and `.` is never renamed.
    if (::rename((from + '.').c_str(), (folder_ + "/.").c_str()) != 0 && errno == EXDEV)
      return fail(Errc::kUsage, fmt::format("--after: '{}' is on another file system than '{}', so "
                                            "files cannot be moved there safely",
                                            folder_, file->path));
  }
  return {};
}

bool FileDisposal::applies_to(const TrackedFile& file) {
  return file.scope == TrackedFile::Scope::kNamed ||
         (file.place == TrackedFile::Place::kRotated && is_hidden(file));
}

std::string_view FileDisposal::protection(const TrackedFile& file, const OpenFile& open) {
  std::error_code ignored;
  if (std::filesystem::is_symlink(file.absolute_name, ignored))
    return "it is named by a symbolic link";
  if (is_in_log_directory(file.path)) return "it belongs to a log directory";
  return is_state_file(open) ? "it is a state file of spool" : "";
}

Result<void> FileDisposal::keep(TrackedFile& file) {
  return keep_as(file, name_before_leaving(file));
}

Result<void> FileDisposal::remove_hidden(TrackedFile& file, const std::string& name,
                                         const OpenFile& open, const FileText::Decoding& decoding) {
  // Another file may have taken the name just before the rename.
  const auto is_as_stored = [&] {
    const auto now = version_of(file.path);
    return now && now->has_same_text(file.version) && open.writers() != OpenFile::Writers::kSome;
  };
  if (!is_as_stored()) return {};
  TRY_ASSIGN(const bool same, is_all_stored(file, open, decoding));
  if (!same) file.version.modified_ns = 0;  // The next scan then compares all of it too.
  if (!same || !is_as_stored()) return {};
  if (!folder_.empty()) {
    std::error_code ignored;
    std::filesystem::create_directories(folder_, ignored);  // It may have been removed since.
    changed_folders_.insert(folder_);
    TRY(rename_beside(file.path, folder_ + '/' + name));
  } else if (::unlink(file.path.c_str()) != 0) {
    return fail(Error{Errc::kIo, errno, fmt::format("--after: cannot delete '{}'", file.path)});
  }
  file.place = TrackedFile::Place::kGone;
  file.scope = TrackedFile::Scope::kFollowed;
  file.open.reset();
  return {};
}

Result<void> FileDisposal::dispose_of(TrackedFile& file, const FileText::Decoding& decoding) {
  CHECK(file.progress == TrackedFile::Progress::kLeaving && applies_to(file) &&
        (!file.is_partial || !folder_.empty()));
  TRY_ASSIGN(const auto open, OpenFile::open(file.path, file.version.id));
  const std::string folder = folder_name(file.path);
  const std::string name = name_before_leaving(file);
  changed_folders_.insert(folder);
  if (!is_hidden(file)) {
    TRY_ASSIGN(file.path, rename_beside(file.path, fmt::format("{}{}{}", folder, kLeavingPrefix,
                                                               base_name(file.path))));
    file.place = TrackedFile::Place::kRotated;
  }
  const auto removed = remove_hidden(file, name, *open, decoding);
  if (!file.gone()) TRY(keep_as(file, name));
  return removed;
}

Result<void> FileDisposal::sync() {
  for (const std::string& folder : std::exchange(changed_folders_, {}))
    if (auto synced = posix_fs().sync_dir(folder);
        !synced && synced.error().code != Errc::kNotFound)
      return synced;
  return {};
}

}  // namespace spool
