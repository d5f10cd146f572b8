#include "backend/original_file.h"

#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <fmt/format.h>

#include "io/atomic_file.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

constexpr const char* kSavedAttribute = "user.spool.saved";

bool is_real_file(const ResumeOptions& options) {
  return options.fs == nullptr || options.fs == &posix_fs();
}

std::uint64_t saved_hash(const std::string& path, std::string_view text) {
  struct statx file = {};
  (void)::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &file);
  return record_checksum(
      fmt::format("{} {} {}", file.stx_ino, file.stx_btime.tv_sec, file.stx_btime.tv_nsec), text);
}

}  // namespace

void mark_as_original(const ResumeOptions& options, const std::string& path,
                      std::string_view text) {
  if (!is_real_file(options)) return;
  const std::uint64_t hash = saved_hash(path, text);
  // Without it, the next run may give a needless warning.
  (void)::setxattr(path.c_str(), kSavedAttribute, &hash, sizeof hash, 0);
}

bool may_be_copy(const ResumeOptions& options) {
  if (!is_real_file(options)) return false;
  std::uint64_t hash = 0;
  if (::getxattr(options.path.c_str(), kSavedAttribute, &hash, sizeof hash) < 0) {
    if (errno != ENODATA) return false;
    const auto saved = ResumeFile::read(posix_fs(), options.path, options.kind);
    return saved && *saved && (*saved)->advised.contains(kMarkedFact);
  }
  const auto text = read_file(posix_fs(), options.path);
  return text && hash != saved_hash(options.path, *text);
}

void warn_of_removed_records(const ResumeFile& file, const std::string& topic) {
  file.reporter().warning(
      fmt::format("'{}' may be older than records that topic '{}' has since removed",
                  file.options.path, topic),
      {"if that file was restored or copied, records are stored a second time"});
}

}  // namespace spool
