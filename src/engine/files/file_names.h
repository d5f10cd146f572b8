#pragma once
/// The names that the files of --resume and -f have: as given, by a glob, and after rotation.

#include <array>
#include <cstdint>
#include <functional>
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
[[nodiscard]] std::string_view base_name(std::string_view path);
/// The name that `path` would have in the folder of `other`.
[[nodiscard]] std::string beside(std::string_view path, std::string_view other);

/// Whether an argument has wildcards and is not the name of a file.
[[nodiscard]] bool is_file_glob(const std::string& argument);
struct GlobMatches {
  std::vector<std::string> names;           ///< sorted
  std::vector<std::string> folders;         ///< in which a change can change the matches; absolute
  std::map<std::string, Error> unreadable;  ///< such folders
  std::vector<std::string> rotations;       ///< that do not match, of a name that does
};
/// As the shell does; `**` as a whole part is any number of folders, but for links to them.
[[nodiscard]] GlobMatches expand_file_glob(const std::string& glob);
[[nodiscard]] bool file_glob_matches(std::string_view glob, std::string_view path);
/// For --exclude. A glob with wildcards and no slash applies to the base name. Any other applies to
/// the whole path, and if it is relative, also to what lies below `fixed`, the absolute folder of
/// the argument. A `name` that ends in a slash is a folder.
[[nodiscard]] bool is_excluded(const std::vector<std::string>& globs, const std::string& name,
                               std::string_view fixed);
/// For an argument without wildcards, which a shell may have expanded: the globs apply to the
/// folders that a relative name spells out, and to the last one of an absolute name.
[[nodiscard]] bool is_excluded(const std::vector<std::string>& globs, const std::string& name);
/// The first such argument that is excluded only for a folder that may belong to its fixed part,
/// because no other argument shows a wildcard there. Null if there is none.
[[nodiscard]] const std::string* find_doubtful_exclusion(const std::vector<std::string>& globs,
                                                         const std::vector<std::string>& arguments);

/// Without `.gz` or `.zst`.
[[nodiscard]] std::string_view unpacked_name(std::string_view path);
/// The names that `path` may be a rotation of, longest first: `app.log` for `app.log.2.gz`,
/// `app.log-20260131` or `app.log.gz`.
[[nodiscard]] std::vector<std::string> rotation_bases(std::string_view path);
[[nodiscard]] bool is_rotation_of(std::string_view path, std::string_view base);
/// The same with the number or the date before the extension: `app.1.log` or
/// `app-2026-01-31.log.gz`.
[[nodiscard]] bool is_rotation_with_extension(std::string_view path, std::string_view base);
/// The names that `path` may be a rotation of in either way.
[[nodiscard]] std::vector<std::string> rotation_homes(std::string_view path);
/// Of a rotation that is renamed at each later rotation: 2 for `app.log.2.gz` or `app.2.log`.
[[nodiscard]] std::optional<int> rotation_number(std::string_view path, std::string_view base);
/// The year, the month, the day, and any numbers that follow them, such as those of a time.
using RotationDate = std::array<std::int64_t, 6>;
/// Of a rotation in any folder whose date begins with the year: `app.log-20260131` or
/// `app.2026-01-31T14.log.gz`.
[[nodiscard]] std::optional<RotationDate> rotation_date(std::string_view path,
                                                        std::string_view base);
/// Whether an editor, patch(1) or rsync(1) keeps an old version of `base` there.
[[nodiscard]] bool is_backup_of(std::string_view path, std::string_view base);
/// Whether `path` is in the folder of `base` and begins with its name without the extension, as
/// `app-2026-01-31.log` does for `app.log`. Such a file may just as well be unrelated.
[[nodiscard]] bool is_named_like(std::string_view path, std::string_view base);

/// The name that an editor's backup may belong to.
[[nodiscard]] std::string_view backup_base(std::string_view path);
/// What is_named_like() requires a path to begin with.
[[nodiscard]] std::string_view stem_of(std::string_view base);
/// Whether its name, in any folder, is another one that begins with the stem of `log`.
[[nodiscard]] bool has_stem_of(std::string_view path, std::string_view log);

/// Whether it is one of the files that spool or Kafka keeps in a log directory.
[[nodiscard]] bool is_in_log_directory(const std::string& path);

/// Calls `visit` for each entry but folders; for none if the folder cannot be read.
void list_folder(const std::string& folder,
                 const std::function<void(const std::string& path, std::uint64_t inode)>& visit);

}  // namespace spool
