#include "backend/user_file.h"

#include <filesystem>
#include <system_error>

#include <fmt/format.h>

namespace spool {

constexpr int kLinksMax = 40;  ///< as the kernel has it

std::string behind_links(const std::string& path) {
  std::error_code problem;
  std::filesystem::path at = path;
  // One by one, since the file at the end may be still to be made.
  for (int links = 0; links < kLinksMax && std::filesystem::is_symlink(at, problem); ++links)
    at = at.parent_path() / std::filesystem::read_symlink(at, problem);
  return at.string();
}

Result<std::string> name_of_file(Fs& fs, const std::string& path) {
  const std::string real = behind_links(path);
  TRY_ASSIGN(const FileStat folder, fs.stat(parent_path(real)));
  return fmt::format("{} {} {}", folder.device, folder.inode, real.substr(real.rfind('/') + 1));
}

Result<void> check_replaceable(const std::string& path) {
  std::error_code problem;
  const auto there = std::filesystem::status(path, problem);
  if (!std::filesystem::exists(there) || std::filesystem::is_regular_file(there)) return {};
  return fail(Errc::kIo,
              fmt::format("'{}' is not a regular file: name one that can be replaced", path));
}

}  // namespace spool
