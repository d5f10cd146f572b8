#pragma once
/// Which part of a store belongs to a directory. A directory writes and deletes only under its
/// owner ID, and a copy gets an ID of its own before it first does either. The exception is in
/// deleted_topics.h.

#include <string>
#include <vector>

#include "store/store.h"
#include "store/tier_file.h"

namespace spool::tier {

/// Stays the same across reboots and renames, and differs in a copy.
[[nodiscard]] Result<std::string> directory_identity(const LogEnv& env);

/// The settings to write and delete by. A standalone copy gets a new owner ID here. A copied
/// cluster node fails with Errc::kConflict until the cluster has one.
[[nodiscard]] Result<TierFile> claim_store(const LogEnv& env);
/// For a standalone directory. `why` completes the sentence "the directory ...".
[[nodiscard]] Result<TierFile> change_owner(const LogEnv& env, std::string_view why);

/// Checks that the store at `url` can be written and listed. Unless it is the directory's current
/// store, it must have the newest segment of each of `manifests`. Returns the store's ID, which it
/// assigns if necessary.
[[nodiscard]] Result<std::string> prepare_store(const LogEnv& env, const std::string& url,
                                                const std::vector<RemoteLogPtr>& manifests);
/// Sets the store of a standalone directory. With `take_over`, a copy keeps the original's ID.
[[nodiscard]] Result<void> set_store(Store& store, const std::string& url, bool take_over);

/// Excludes other processes from a topic's objects. `topic` is a topic_path().
[[nodiscard]] Result<DirLocks::ByteLock> lock_objects(const LogEnv& env, std::string_view topic);
/// Calls mark_deleted() for all topics that a standalone directory has deleted.
[[nodiscard]] Result<void> purge_deleted(const LogEnv& env);

}  // namespace spool::tier
