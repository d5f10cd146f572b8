#include "log/folder_stamp.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "log/appender.h"
#include "log/cluster_member.h"
#include "log/state_file.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

/// A stamp has hashes of two times: the last change of the partition's ID file, and the birth of a
/// file that each sync overwrites. rsync replaces only the latter.
enum StampPart : std::uint8_t { kSyncedBirth = 0, kIdChange = 30 };
constexpr std::int64_t kStampPartMask = (1 << kIdChange) - 1;

/// 0 if the time is unknown.
std::int64_t stamp_part(const std::string& path, StampPart part) {
  const unsigned which = part == kSyncedBirth ? STATX_BTIME : STATX_CTIME;
  struct statx file = {};
  if (::statx(AT_FDCWD, path.c_str(), 0, which, &file) != 0 || (file.stx_mask & which) == 0)
    return 0;
  const statx_timestamp time = part == kSyncedBirth ? file.stx_btime : file.stx_ctime;
  const std::uint64_t hash =
      record_checksum(std::to_string(time.tv_sec), std::to_string(time.tv_nsec));
  return (static_cast<std::int64_t>(hash % kStampPartMask) + 1) << part;
}

}  // namespace

std::int64_t folder_stamp(const LogEnv& env, const std::string& dir) {
  const std::int64_t id = stamp_part(join_path(dir, kMetadataFile), kIdChange);
  if (id == 0 || is_cluster_node(env)) return 0;
  return id | stamp_part(join_path(dir, kSyncedFile), kSyncedBirth);
}

bool has_stamp_changed(std::int64_t before, std::int64_t now) {
  if (before == 0 || now == 0) return false;
  // The first append after a restore creates the synced file.
  return before != ((before & kStampPartMask) == 0 ? now & ~kStampPartMask : now);
}

void renew_folder_stamp(const std::string& dir) {
  (void)::utimensat(AT_FDCWD, join_path(dir, kMetadataFile).c_str(), nullptr, AT_SYMLINK_NOFOLLOW);
}

}  // namespace spool
