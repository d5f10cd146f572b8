#include "backend/directory/folder_identity.h"

#include <fcntl.h>
#include <new>
#include <sys/stat.h>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "log/appender.h"
#include "log/cluster_member.h"

namespace spool {
namespace {

/// Tells a file from an earlier one with its inode number; 0 if the file system has no handles.
std::uint64_t generation_of(const std::string& path) {
  alignas(file_handle) std::array<char, sizeof(file_handle) + MAX_HANDLE_SZ> bytes{};
  auto* const handle = new (bytes.data()) file_handle;
  handle->handle_bytes = MAX_HANDLE_SZ;
  int mount = 0;
  if (::name_to_handle_at(AT_FDCWD, path.c_str(), handle, &mount, AT_SYMLINK_FOLLOW) != 0) return 0;
  return std::hash<std::string_view>()({bytes.data(), bytes.size()});
}

}  // namespace

std::optional<FolderIdentity::Birth> FolderIdentity::birth_of(const std::string& path) {
  struct statx file = {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &file) != 0) return std::nullopt;
  if ((file.stx_mask & STATX_BTIME) == 0) return Birth{file.stx_ino, generation_of(path), 0};
  return Birth{file.stx_ino, static_cast<std::uint64_t>(file.stx_btime.tv_sec),
               file.stx_btime.tv_nsec};
}

Result<void> FolderIdentity::check(const LogEnv& env, const PartitionPlace& place) {
  if (!place.confirm) return {};
  const std::lock_guard guard(mutex_);
  const auto folder = birth_of(place.dir);
  if (id_file_ && folder == folder_) return {};
  // On overlayfs, the first write gives the folder a new birth time, but not its unchanged files.
  const auto id_file = birth_of(join_path(place.dir, kMetadataFile));
  // An update of a backup replaces folders too, but only with later states of the same logs.
  const bool updating = birth_of(join_path(env.root, "spool.incoming")).has_value();
  const auto manifest = birth_of(join_path(env.root, "spool.backup"));
  if (manifest_ && updating) return {};
  const bool updated = manifest_ && manifest && manifest != manifest_;
  if (!id_file_ || id_file == id_file_ || updated || is_cluster_node(env)) {
    if (id_file_ && id_file != id_file_ && !updated) ++replacements_;
    manifest_ = manifest;
    folder_ = folder;
    id_file_ = id_file;
    return {};
  }
  // A partition that was empty in the backup is restored without a folder.
  if (const auto there = env.fs.stat(place.dir);
      !there && there.error().code == Errc::kNotFound && place.confirm())
    return fail(topic_deleted(place.topic));
  if (read_topic_id(env.fs, place.dir).value_or(std::nullopt) != place.topic_id) return {};
  return fail(Errc::kDeleted,
              fmt::format("topic '{}' was deleted and restored while it was read", place.topic));
}

}  // namespace spool
