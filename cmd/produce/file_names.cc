#include "produce/file_names.h"

#include <algorithm>
#include <dirent.h>
#include <filesystem>
#include <glob.h>
#include <span>
#include <unistd.h>

namespace spool {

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

bool is_file_glob(const std::string& argument) {
  return argument.find_first_of("*?[") != std::string::npos &&
         ::access(argument.c_str(), F_OK) != 0;
}

std::vector<std::string> expand_file_glob(const std::string& glob) {
  glob_t found{};
  std::vector<std::string> out;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): only tilde expansion is unsafe
  if (::glob(glob.c_str(), 0, nullptr, &found) == 0)
    for (const char* name : std::span(found.gl_pathv, found.gl_pathc))
      out.emplace_back(name);
  ::globfree(&found);
  return out;
}

std::string_view unpacked_name(std::string_view path) {
  for (const std::string_view suffix : {".gz", ".zst"})
    if (path.ends_with(suffix)) return path.substr(0, path.size() - suffix.size());
  return path;
}

std::vector<std::string> rotation_bases(std::string_view path) {
  std::vector<std::string> out;
  const std::string_view plain = unpacked_name(path);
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

bool is_named_like(std::string_view path, std::string_view base) {
  const std::size_t name = base.rfind('/') + 1;
  const std::size_t dot = base.rfind('.');
  const std::string_view stem = base.substr(0, dot > name ? dot : base.size());
  return path.starts_with(stem) && path.rfind('/') + 1 == name;
}

std::map<std::string, std::uint64_t> list_folder(const std::string& folder) {
  std::map<std::string, std::uint64_t> out;
  DIR* const dir = ::opendir(folder.c_str());
  if (dir == nullptr) return out;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this thread's own
  while (const dirent* entry = ::readdir(dir))
    out.emplace(folder + static_cast<const char*>(entry->d_name), entry->d_ino);
  ::closedir(dir);
  return out;
}

}  // namespace spool
