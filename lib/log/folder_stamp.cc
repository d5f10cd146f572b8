#include "log/folder_stamp.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "log/appender.h"
#include "log/cluster_member.h"
#include "log/state_file.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

/// A stamp has a hash of three times: when the directory's lock file and the partition's ID file
/// last changed, and the birth of a file that each sync overwrites. rsync replaces only the last.
enum StampPart : std::uint8_t { kSyncedBirth = 0, kIdChange = 21, kLockChange = 42 };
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
  return id | stamp_part(join_path(dir, kSyncedFile), kSyncedBirth) |
         stamp_part(join_path(env.root, ".lock"), kLockChange);
}

FolderChange folder_change(std::int64_t before, std::int64_t now) {
  const auto differs = [&](StampPart part) {
    const std::int64_t mask = kStampPartMask << part;
    return (before & mask) != 0 && (before & mask) != (now & mask);
  };
  if (now == 0 || (!differs(kIdChange) && !differs(kSyncedBirth))) return FolderChange::kNone;
  return differs(kLockChange) ? FolderChange::kWithDirectory : FolderChange::kAlone;
}

}  // namespace spool
