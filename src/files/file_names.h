#pragma once
/// The names that the files of --resume and -f have: as given, by a glob, and after rotation.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool {

/// Absolute, without following symbolic links.
[[nodiscard]] std::string absolute_name(const std::string& name);
/// Absolute, and with all symbolic links followed that exist.
[[nodiscard]] std::string real_name(const std::string& name);
[[nodiscard]] std::string folder_name(const std::string& path);

/// Whether an argument has wildcards and is not the name of a file.
[[nodiscard]] bool is_file_glob(const std::string& argument);
struct GlobMatches {
  std::vector<std::string> names;    ///< sorted
  std::vector<std::string> folders;  ///< in which a change can change the matches; absolute
  std::vector<Error> unreadable;     ///< such folders
};
/// As the shell does; `**` as a whole part is any number of folders, but for links to them.
[[nodiscard]] GlobMatches expand_file_glob(const std::string& glob);
[[nodiscard]] bool file_glob_matches(std::string_view glob, std::string_view path);

/// Without `.gz` or `.zst`.
[[nodiscard]] std::string_view unpacked_name(std::string_view path);
/// The names that `path` may be a rotation of, longest first: `app.log` for `app.log.2.gz`,
/// `app.log-20260131` or `app.log.gz`.
[[nodiscard]] std::vector<std::string> rotation_bases(std::string_view path);
[[nodiscard]] bool is_rotation_of(std::string_view path, std::string_view base);
/// The same with the number or the date before the extension: `app.1.log` or
/// `app-2026-01-31.log.gz`.
[[nodiscard]] bool is_rotation_with_extension(std::string_view path, std::string_view base);
/// Whether an editor, patch(1) or rsync(1) keeps an old version of `base` there.
[[nodiscard]] bool is_backup_of(std::string_view path, std::string_view base);
/// Whether `path` is in the folder of `base` and begins with its name without the extension, as
/// `app-2026-01-31.log` does for `app.log`. Such a file may just as well be unrelated.
[[nodiscard]] bool is_named_like(std::string_view path, std::string_view base);

/// Inode numbers by path; empty if the folder cannot be read.
[[nodiscard]] std::map<std::string, std::uint64_t> list_folder(const std::string& folder);

}  // namespace spool
