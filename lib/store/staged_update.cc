#include "store/staged_update.h"

#include <cerrno>

#include <fmt/format.h>

#include "log/deletion/remove_segments.h"

namespace spool {
namespace {

constexpr const char* kIncomingFolder = "spool.incoming";
/// In the staging folder: an empty file for each entry to delete.
constexpr const char* kRemovalsFolder = "spool.removed";

/// Every step can be repeated. The old entries go to a new staging folder, because deleting large
/// files is slow.
Result<void> move_entries_up(const LogEnv& env, const std::string& incoming) {
  Fs& fs = env.fs;
  TRY_ASSIGN(const auto lock, env.locks.lock_byte("incoming"));
  const auto entries = fs.list(incoming);
  if (!entries && entries.error().code == Errc::kNotFound) return {};
  if (!entries) return fail(entries.error());
  TRY(fs.sync_dir(env.root));
  const std::string trash = join_path(env.root, kStagingFolder);
  (void)fs.make_dir(trash, env.dir_mode);
  const auto discard = [&](const std::string& name) {
    const std::string path = join_path(env.root, name);
    return fs.rename(path, join_path(trash, name)) ? Result<void>() : remove_recursively(fs, path);
  };
  for (const DirEntry& entry : *entries) {
    const std::string path = join_path(incoming, entry.name);
    if (entry.name == kRemovalsFolder) {
      TRY_ASSIGN(const auto removals, fs.list(path));
      for (const DirEntry& removal : removals)
        TRY(discard(removal.name));
      continue;
    }
    if (entry.is_dir) TRY(discard(entry.name));
    TRY(fs.rename(path, join_path(env.root, entry.name)));
  }
  TRY(fs.sync_dir(env.root));
  // NFS keeps the files that a reader has open. The next update removes their folders.
  if (auto gone = remove_recursively(fs, trash);
      !gone && gone.error().sys_errno != ENOTEMPTY && gone.error().sys_errno != EBUSY)
    return gone;
  TRY(remove_recursively(fs, incoming));
  return fs.sync_dir(env.root);
}

}  // namespace

Result<void> remove_recursively(Fs& fs, const std::string& path) {
  auto unlinked = unlink_if_there(fs, path);
  if (unlinked || unlinked.error().sys_errno != EISDIR) return unlinked;
  TRY_ASSIGN(const auto entries, fs.list(path));
  for (const DirEntry& entry : entries)
    TRY(remove_recursively(fs, join_path(path, entry.name)));
  return fs.remove_dir(path);
}

Result<void> stage_removals(const LogEnv& env, const std::vector<std::string>& names) {
  if (names.empty()) return {};
  const std::string folder = join_path(join_path(env.root, kStagingFolder), kRemovalsFolder);
  TRY(env.fs.make_dir(folder, env.dir_mode));
  for (const std::string& name : names)
    TRY(env.fs.open(join_path(folder, name), OpenMode::kCreate, env.file_mode));
  return {};
}

Result<void> commit_staged_update(const LogEnv& env) {
  const std::string incoming = join_path(env.root, kIncomingFolder);
  TRY(env.fs.rename(join_path(env.root, kStagingFolder), incoming));
  return move_entries_up(env, incoming);
}

Result<void> finish_staged_update(const LogEnv& env) {
  const std::string incoming = join_path(env.root, kIncomingFolder);
  if (!env.fs.stat(incoming)) return {};
  auto done = move_entries_up(env, incoming);
  if (!done)
    done.error() =
        done.error()
            .at(fmt::format(
                "the last backup into '{}' is complete, but its files are not in place yet",
                env.root))
            .with_hint("run any command on it, or on a copy of it, with write access");
  return done;
}

}  // namespace spool
