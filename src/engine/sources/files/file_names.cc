#include "engine/sources/files/file_names.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <dirent.h>
#include <filesystem>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text_file.h"
#include "format/pattern.h"

namespace spool {
namespace {

/// Removes the first part of a path and the slashes after it.
std::string take_path_part(std::string_view& path) {
  const std::string part(path.substr(0, path.find('/')));
  path.remove_prefix(std::min(path.find_first_not_of('/', part.size()), path.size()));
  return part;
}

/// Adds the matches of `glob` below `folder`, which is empty or ends in a slash.
void walk_glob(const std::string& folder, std::string_view glob, GlobMatches& out) {
  std::string_view rest = glob;
  const std::string part = take_path_part(rest);
  const auto go_to = [&](const std::string& path) {
    if (rest.empty()) return out.names.push_back(path);
    walk_glob(path + '/', rest, out);
  };
  const bool literal = part.find_first_of("*?[\\") == std::string::npos;
  if (literal && !rest.empty() && ::access((folder + part + '/').c_str(), F_OK) == 0)
    return go_to(folder + part);
  DIR* const dir = ::opendir(folder.empty() ? "." : folder.c_str());
  if (dir == nullptr && literal && ::access((folder + part).c_str(), F_OK) == 0)
    return go_to(folder + part);
  if (dir == nullptr) {
    if (const int e = errno; e != ENOENT && e != ENOTDIR && e != ELOOP)
      out.unreadable[folder] = {Errc::kIo, e, "cannot list the folder '" + folder + "'"};
    return;
  }
  out.folders.push_back(absolute_name(folder.empty() ? "./" : folder));
  std::vector<std::string> found;
  const auto matches = [&](const std::string& name) {
    return name != "." && name != ".." && glob_matches(part, name, FNM_PERIOD);
  };
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this thread's own
  while (const dirent* entry = ::readdir(dir)) {
    const std::string name = static_cast<const char*>(entry->d_name);
    if (matches(name)) {
      found.push_back(folder + name);
    } else if (rest.empty() && std::ranges::any_of(rotation_bases(name), matches)) {
      out.rotations.push_back(folder + name);
    }
  }
  ::closedir(dir);
  if (part == "**" && !rest.empty()) walk_glob(folder, rest, out);
  for (const std::string& path : found) {
    struct stat st{};
    if (part == "**" && ::lstat(path.c_str(), &st) == 0 && S_ISDIR(st.st_mode)) {
      walk_glob(path + '/', glob, out);
    } else if (part != "**" || rest.empty()) {
      go_to(path);
    }
  }
}

/// Returns whether `glob` matches `path` or one of its folders. Both begin at the same depth. The
/// last part that names something must lie in the last `below` bytes of `path`.
bool matches_below(std::string_view glob, std::string_view path, std::size_t below) {
  const bool folders_only = glob.ends_with('/');
  bool anchored = path.size() <= below;
  bool after_name = false;
  bool is_folder = true;
  while (!glob.empty()) {
    if (!is_folder) return false;
    const std::string part = take_path_part(glob);
    if (part == "**" && !glob.empty()) {
      for (; !path.empty(); (void)take_path_part(path))
        if (path.size() <= below && matches_below(glob, path, below)) return true;
      return false;
    }
    const bool is_name = part.find_first_not_of('*') != std::string::npos;
    is_folder = path.find('/') != std::string_view::npos;
    // `*/*.tmp` is about subfolders.
    if (path.size() <= below && is_name && (is_folder || after_name)) anchored = true;
    after_name = is_name || path.size() <= below;
    if (!glob_matches(part, take_path_part(path))) return false;
  }
  return anchored && (is_folder || !folders_only);
}

}  // namespace

std::string absolute_name(const std::string& name) {
  std::error_code error;
  const auto path = std::filesystem::absolute(name, error);
  return error ? name : path.lexically_normal().string();
}

std::string real_name(const std::string& name) {
  std::error_code error;
  const auto path = std::filesystem::weakly_canonical(name, error);
  return absolute_name(error ? name : path.string());
}

std::string folder_name(const std::string& path) {
  return path.substr(0, path.rfind('/') + 1);
}

std::string_view base_name(std::string_view path) {
  return path.substr(path.rfind('/') + 1);
}

std::string beside(std::string_view path, std::string_view other) {
  return std::string(other.substr(0, other.rfind('/') + 1)).append(base_name(path));
}

bool is_file_glob(const std::string& argument) {
  return argument.find_first_of("*?[") != std::string::npos &&
         ::access(argument.c_str(), F_OK) != 0;
}

GlobMatches expand_file_glob(const std::string& glob) {
  GlobMatches out;
  const std::size_t root = std::min(glob.find_first_not_of('/'), glob.size());
  walk_glob(glob.substr(0, root), std::string_view(glob).substr(root), out);
  std::ranges::sort(out.names);
  out.names.erase(std::unique(out.names.begin(), out.names.end()), out.names.end());
  return out;
}

bool file_glob_matches(std::string_view glob, std::string_view path) {
  while (!glob.empty() && !path.empty()) {
    const std::string part = take_path_part(glob);
    if (part == "**") {
      while (!glob.empty() && !path.empty() && !file_glob_matches(glob, path))
        (void)take_path_part(path);
      return !path.empty();
    }
    if (!glob_matches(part, take_path_part(path))) return false;
  }
  return glob.empty() && path.empty();
}

bool is_excluded(const std::vector<std::string>& globs, const std::string& name,
                 std::string_view fixed) {
  return std::ranges::any_of(globs, [&](const std::string& glob) {
    const bool has_slash = glob.find('/') != std::string::npos;
    if (!has_slash && glob.find_first_of("*?[") != std::string::npos)
      return file_glob_matches(glob, base_name(name));
    std::string whole = glob.starts_with("**/") ? '/' + glob : absolute_name(glob);
    if (whole.ends_with('/')) whole.pop_back();
    const std::string path = absolute_name(name);
    if (has_slash && (file_glob_matches(whole, path) || file_glob_matches(whole + "/**", path)))
      return true;
    if (glob.starts_with('/')) return false;
    const std::string common(path.begin(), std::ranges::mismatch(path, fixed).in1);
    const std::string below = path.substr(folder_name(common).size());
    if (glob.starts_with("./"))
      return glob.size() > 2 && matches_below(glob.substr(2), below, below.size());
    for (std::string_view rest = path; !rest.empty(); (void)take_path_part(rest))
      if (matches_below(glob, rest, below.size())) return true;
    return false;
  });
}

bool is_excluded(const std::vector<std::string>& globs, const std::string& name) {
  return !globs.empty() &&
         is_excluded(globs, name,
                     absolute_name(name.starts_with('/') ? folder_name(name) + "../" : "./"));
}

const std::string* find_ambiguous_exclusion(const std::vector<std::string>& globs,
                                            const std::vector<std::string>& arguments) {
  std::vector<const std::string*> names;
  std::string common;
  for (const std::string& name : arguments) {
    if (name == "-" || is_file_glob(name)) continue;
    std::string path = absolute_name(name);
    if (!names.empty()) path.erase(std::ranges::mismatch(path, common).in1, path.end());
    common = folder_name(path);
    names.push_back(&name);
  }
  for (const std::string* name : names)
    if (is_excluded(globs, *name) &&
        !is_excluded(globs, *name, common == "/" ? folder_name(absolute_name(*name)) : common))
      return name;
  return nullptr;
}

std::string_view uncompressed_name(std::string_view path) {
  for (const std::string_view suffix : {".gz", ".zst"})
    if (path.ends_with(suffix)) return path.substr(0, path.size() - suffix.size());
  return path;
}

std::vector<std::string> rotation_bases(std::string_view path) {
  std::vector<std::string> out;
  const std::string_view plain = uncompressed_name(path);
  if (plain != path) out.emplace_back(plain);
  constexpr std::size_t kDateDigits = 8;
  const std::size_t suffix = plain.find_last_not_of("0123456789.-_:T") + 1;
  for (std::size_t at = plain.size(); at-- > std::max<std::size_t>(suffix, 1);) {
    const std::string_view number = plain.substr(at + 1);
    // `part-2` is a file of its own, so a dash must be followed by a date.
    const bool dash = (plain[at] == '-' || plain[at] == '_') && number.size() >= kDateDigits;
    if ((dash || plain[at] == '.') && number.find_first_of("0123456789") == 0)
      out.emplace_back(plain.substr(0, at));
  }
  return out;
}

bool is_rotation_of(std::string_view path, std::string_view base) {
  return path.starts_with(base) && std::ranges::count(rotation_bases(path), base) > 0;
}

bool is_rotation_with_extension(std::string_view path, std::string_view base) {
  const std::size_t dot = base.rfind('.');
  path = uncompressed_name(path);
  return dot != std::string_view::npos && dot > base.rfind('/') + 1 &&
         path.ends_with(base.substr(dot)) &&
         is_rotation_of(path.substr(0, path.size() - (base.size() - dot)), base.substr(0, dot));
}

std::vector<std::string> possible_active_paths(std::string_view path) {
  std::vector<std::string> out = rotation_bases(path);
  const std::string_view plain = uncompressed_name(path);
  const std::string_view stem = stem_of(plain);
  if (stem != plain)
    for (const std::string& base : rotation_bases(stem))
      if (std::string active_path = base + std::string(plain.substr(stem.size()));
          is_rotation_with_extension(path, active_path))
        out.push_back(std::move(active_path));
  return out;
}

std::optional<int> rotation_number(std::string_view path, std::string_view base) {
  constexpr int kNumberMax = 99'999;  // A longer one is a date.
  std::string_view text = uncompressed_name(path);
  if (is_rotation_with_extension(path, base)) {
    text = stem_of(text).substr(stem_of(base).size());
  } else if (text.starts_with(base)) {
    text.remove_prefix(base.size());
  }
  int n = 0;
  if (!text.starts_with('.') || !number(text.substr(1), n) || n > kNumberMax) return std::nullopt;
  return n;
}

std::optional<RotationDate> rotation_date(std::string_view path, std::string_view base) {
  constexpr std::array<std::size_t, 3> kWidths{4, 2, 2};
  constexpr std::size_t kCompactDigits = 8;
  constexpr int kMonths = 12;
  std::string_view text = base_name(path);
  const std::string_view name = base_name(text.starts_with(base_name(base)) ? base : stem_of(base));
  if (!text.starts_with(name) || text == name) return std::nullopt;
  text.remove_prefix(name.size() + 1);
  const auto digits = [&] { return std::min(text.find_first_not_of("0123456789"), text.size()); };
  if (!text.starts_with("20") || (digits() != kWidths[0] && digits() < kCompactDigits))
    return std::nullopt;
  RotationDate out{};
  for (std::size_t i = 0; i < out.size() && digits() > 0; ++i) {
    const std::size_t width = i < kWidths.size() ? std::min(digits(), kWidths.at(i)) : digits();
    if (!number(text.substr(0, width), out.at(i))) return std::nullopt;
    text.remove_prefix(width);
    // After the day, a dot begins a rotation number, which may count in either direction.
    if (text.find_first_of(i + 1 < kWidths.size() ? "-_." : "-_:T") == 0) text.remove_prefix(1);
  }
  return out[1] >= 1 && out[1] <= kMonths ? std::optional(out) : std::nullopt;
}

bool is_backup_of(std::string_view path, std::string_view base) {
  if (!path.starts_with(base)) return false;
  path.remove_prefix(base.size());
  return path.ends_with('~') || path == ".bak" || path == ".orig";
}

bool is_named_like(std::string_view path, std::string_view base) {
  return path.starts_with(stem_of(base)) && path.rfind('/') == base.rfind('/');
}

std::string_view backup_base(std::string_view path) {
  return path.substr(0, path.find_last_of(".~"));
}

std::string_view stem_of(std::string_view base) {
  const std::size_t name = base.rfind('/') + 1;
  const std::size_t dot = base.rfind('.');
  return base.substr(0, dot > name ? dot : base.size());
}

bool has_stem_of(std::string_view path, std::string_view log) {
  return base_name(path) != base_name(log) && base_name(path).starts_with(base_name(stem_of(log)));
}

bool is_in_log_directory(const std::string& path) {
  constexpr std::size_t kOffsetDigits = 20;
  const auto is_log_directory = [](const std::string& folder) {
    return std::ranges::any_of(
        std::array{"spool.topics", "spool.locks", "recovery-point-offset-checkpoint"},
        [&](const char* marker_file) {
          return ::access((folder + marker_file).c_str(), F_OK) == 0;
        });
  };
  for (std::size_t at = path.find("/spool."); at != std::string::npos;
       at = path.find("/spool.", at + 1))
    if (is_log_directory(path.substr(0, at + 1))) return true;
  // The user's own files may share the directory, so the name counts too.
  const std::string_view name = base_name(path);
  const bool is_segment = name.find_first_not_of("0123456789") == kOffsetDigits;
  const bool is_metadata = name.find("checkpoint") != std::string_view::npos ||
                           name.starts_with("partition.metadata") || name == "meta.properties";
  const bool is_flag = name == ".lock" || name == ".kafka_cleanshutdown";
  if (!name.starts_with("spool.") && !is_segment && !is_metadata && !is_flag) return false;
  const std::string folder = folder_name(path);
  return is_log_directory(folder) || is_log_directory(folder + "../");
}

void list_folder(const std::string& folder,
                 const std::function<void(const std::string& path, std::uint64_t inode)>& visit) {
  DIR* const dir = ::opendir(folder.c_str());
  if (dir == nullptr) return;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this thread's own
  while (const dirent* entry = ::readdir(dir))
    if (entry->d_type != DT_DIR)
      visit(folder + static_cast<const char*>(entry->d_name), entry->d_ino);
  ::closedir(dir);
}

}  // namespace spool
