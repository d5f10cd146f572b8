#include "io/owner.h"

#include <array>
#include <cerrno>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/fs.h"

namespace spool {

std::string user_name(std::uint32_t id) {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> text{};
  if (::getpwuid_r(id, &entry, text.data(), text.size(), &found) == 0 && found != nullptr)
    return entry.pw_name;
  return std::to_string(id);
}

std::string owner_note(const std::string& path) {
  std::string at = path;
  struct stat st{};
  while (::stat(at.c_str(), &st) != 0) {
    const std::string above = parent_path(at);
    // A file that is not there yet: its folder is what is closed.
    if ((errno != EACCES && errno != ENOENT) || above == at) return {};
    at = above;
  }
  if (st.st_uid == ::geteuid()) return {};
  const std::string where = at == path ? std::string() : "in '" + at + "' ";
  return " (" + where + "owned by user '" + user_name(st.st_uid) + "')";
}

}  // namespace spool
