#pragma once
/// What a restore does about the target as a whole: its permissions, users, ACLs and settings.

#include <optional>

#include "engine/backup/opened_backup.h"

namespace spool::backup {

/// Whether it has never had a topic.
[[nodiscard]] Result<bool> is_new_directory(Store& target);

/// Creates the directory if need be, and gives it the backup's permissions and the files that
/// belong to no topic. Replaces no file, and is durable on return.
[[nodiscard]] Result<std::unique_ptr<Store>> set_up_directory(const Store::Options& options,
                                                              const OpenedBackup& backup,
                                                              const std::string& dir);

/// A directory that was never secured gets the backup's record of that, whether or not it is new.
[[nodiscard]] Result<void> restore_protection(const OpenedBackup& backup, const LogEnv& target);

/// For a directory without any users or ACLs.
[[nodiscard]] std::string restore_security_hint(const std::string& backup, const std::string& dir);

/// A warning if the target lacks users or ACLs of the backup.
[[nodiscard]] std::optional<Diagnostic> missing_security(const OpenedBackup& backup, Store& target);

}  // namespace spool::backup
