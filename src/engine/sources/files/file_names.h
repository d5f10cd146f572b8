#pragma once
/// Functions on the names of the input files of `spool produce`: making them absolute, expanding
/// globs, applying --exclude, and recognizing the names that log rotation and editors give.
/// FileFinder and the rules of file identity use them. The functions about rotations and backups
/// examine only the name, and never the disk.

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

/// Returns the absolute, normalized name, without following symbolic links.
[[nodiscard]] std::string absolute_name(const std::string& name);
/// Returns the absolute name with symbolic links resolved, as far as the path exists.
[[nodiscard]] std::string real_name(const std::string& name);
/// Returns the path up to and including its last slash; empty if it has none.
[[nodiscard]] std::string folder_name(const std::string& path);
[[nodiscard]] std::string_view base_name(std::string_view path);
/// Returns the name that `path` would have in the folder of `other`: `/b/x` for `/a/x` and `/b/y`.
[[nodiscard]] std::string beside(std::string_view path, std::string_view other);

/// Returns whether an argument has wildcards and is not the name of an existing file.
[[nodiscard]] bool is_file_glob(const std::string& argument);
struct GlobMatches {
  std::vector<std::string> names;  ///< The matches, sorted.
  /// The absolute folders in which a change can change the matches.
  std::vector<std::string> folders;
  std::map<std::string, Error> unreadable;  ///< The folders that could not be listed.
  /// The files that do not match but are named as rotations of a match: `a.log.1` for `*.log`.
  std::vector<std::string> rotations;
};
/// Expands a glob as the shell does, so a wildcard matches no leading dot. `**` as a whole part
/// stands for any number of folders, and does not follow links to folders.
[[nodiscard]] GlobMatches expand_file_glob(const std::string& glob);
/// Returns whether `glob` matches all of `path`. Here a wildcard does match a leading dot.
[[nodiscard]] bool file_glob_matches(std::string_view glob, std::string_view path);
/// Returns whether one of the `globs` of --exclude matches `name`, a match of an argument with
/// wildcards. `fixed` is the argument's absolute folder before its first wildcard, such as `/in/`
/// for `/in/**/*`. A `name` that ends in a slash is a folder. For example:
/// - `*.tmp`, with wildcards and no slash, is compared only with the base name.
/// - `keep` matches a file or folder at any depth below `fixed`, and `keep/` only a folder.
/// - `/in/old` matches that path and all below it. A relative glob with a slash is also tried in
///   this way, from the working directory.
[[nodiscard]] bool is_excluded(const std::vector<std::string>& globs, const std::string& name,
                               std::string_view fixed);
/// Applies --exclude to an argument without wildcards, which a shell may have expanded. A glob may
/// match any folder of a relative name, but only the last folder of an absolute name. So `keep`
/// excludes `keep/a/x.log` and `/in/keep/x.log`, but not `/in/keep/a/x.log`.
[[nodiscard]] bool is_excluded(const std::vector<std::string>& globs, const std::string& name);
/// Finds an exclusion that the user may not intend, as in `--exclude keep keep/a.log keep/b.log`:
/// the arguments without wildcards all share a folder, and only that folder excludes one of them.
/// Returns the first such argument, or null.
[[nodiscard]] const std::string* find_ambiguous_exclusion(
    const std::vector<std::string>& globs, const std::vector<std::string>& arguments);

/// Returns the path without a final `.gz` or `.zst`.
[[nodiscard]] std::string_view uncompressed_name(std::string_view path);
/// Returns the names that `path` may be a rotation of, longest first. For `app.log.2.gz` they are
/// `app.log.2` and `app.log`. These suffixes are removed:
/// - `.gz` or `.zst`;
/// - a dot and a number, as in `app.log.2`;
/// - a dash or underscore and 8 or more digits and separators (`.-_:T`), as in `app.log-20260131`.
///   That need not be a date: `part-12345678` counts, but `part-2` does not.
[[nodiscard]] std::vector<std::string> rotation_bases(std::string_view path);
/// Returns whether `base` is among the rotation_bases() of `path`.
[[nodiscard]] bool is_rotation_of(std::string_view path, std::string_view base);
/// Returns whether `path` is `base` with a number or a date before the extension, as `app.1.log`
/// and `app-2026-01-31.log.gz` are for `app.log`.
[[nodiscard]] bool is_rotation_with_extension(std::string_view path, std::string_view base);
/// Returns every log name that `path` may be a rotation of, in either style: `app.log` for both
/// `app.log.1` and `app.1.log`.
[[nodiscard]] std::vector<std::string> possible_active_paths(std::string_view path);
/// Returns the number of a rotation of `base`, such as 2 for `app.log.2.gz` or `app.2.log`. Returns
/// nullopt if `path` has no number, or one above 99,999, which is taken for a date.
[[nodiscard]] std::optional<int> rotation_number(std::string_view path, std::string_view base);
/// The year, the month, the day, and any numbers that follow them, such as those of a time.
using RotationDate = std::array<std::int64_t, 6>;
/// Returns the date in the name of a rotation of `base`, in any folder, as in `app.log-20260131` or
/// `app.2026-01-31T14.log.gz`. Returns nullopt unless the date begins with a year 20xx and a month.
[[nodiscard]] std::optional<RotationDate> rotation_date(std::string_view path,
                                                        std::string_view base);
/// Returns whether `path` is `base` with a suffix that an editor, patch(1) or rsync(1) gives an old
/// version: `.bak`, `.orig`, or one that ends in `~`.
[[nodiscard]] bool is_backup_of(std::string_view path, std::string_view base);
/// Returns whether `path` is in the same folder as `base` and begins with stem_of(base). For
/// `/a/app.log`, that holds for `/a/app-old.txt` and `/a/app.log` itself, but not `/b/app.log.1`.
/// Such a file may just as well be unrelated.
[[nodiscard]] bool is_named_like(std::string_view path, std::string_view base);

/// Returns the name of the file whose backup `path` would be: all before its last `.` or `~`.
[[nodiscard]] std::string_view backup_base(std::string_view path);
/// Returns the path without its last extension, such as `/logs/app` for `/logs/app.log`.
[[nodiscard]] std::string_view stem_of(std::string_view base);
/// Returns whether the base name of `path`, in any folder, begins with the stem of `log` but is not
/// the log's own name. For `/a/app.log`, it accepts `/b/app.log.1`, but neither `/a/app.log` nor
/// `/b/app.log`.
[[nodiscard]] bool has_stem_of(std::string_view path, std::string_view log);

/// Returns whether `path` is one of the files that spool or Kafka keeps in a log directory.
[[nodiscard]] bool is_in_log_directory(const std::string& path);

/// Calls `visit` for each entry of `folder`, except those known to be folders. Does nothing if
/// `folder` cannot be read. `folder` must end in a slash.
void list_folder(const std::string& folder,
                 const std::function<void(const std::string& path, std::uint64_t inode)>& visit);

}  // namespace spool
