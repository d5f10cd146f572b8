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
/// Sorted.
[[nodiscard]] std::vector<std::string> expand_file_glob(const std::string& glob);

/// Without `.gz` or `.zst`.
[[nodiscard]] std::string_view unpacked_name(std::string_view path);
/// The names that `path` may be a rotation of, longest first: `app.log` for `app.log.2.gz`,
/// `app.log-20260131` or `app.log.gz`.
[[nodiscard]] std::vector<std::string> rotation_bases(std::string_view path);
[[nodiscard]] bool is_rotation_of(std::string_view path, std::string_view base);
/// Whether `path` is in the folder of `base` and begins with its name without the extension, as
/// `app-2026-01-31.log` does for `app.log`. Such a file may just as well be unrelated.
[[nodiscard]] bool is_named_like(std::string_view path, std::string_view base);

/// Inode numbers by path; empty if the folder cannot be read.
[[nodiscard]] std::map<std::string, std::uint64_t> list_folder(const std::string& folder);

}  // namespace spool
