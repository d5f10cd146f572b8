#pragma once
/// Restores the parts of a log directory that belong to no topic: its permissions, users, ACLs and
/// settings. `spool topics restore` copies them into a new directory. A directory that is in use
/// keeps its own, and gets a warning if it lacks users or ACLs of the backup.

#include <optional>

#include "engine/backup/opened_backup.h"

namespace spool::backup {

/// Returns whether the directory has never had a topic: it has neither topics nor a catalogue.
[[nodiscard]] Result<bool> is_new_directory(Store& target);

/// Creates `dir` if it is missing, and returns it opened for writing. Copies the backup's files
/// that belong to no topic, except the catalogue and Kafka's offset checkpoints. It replaces no
/// file, and the copies are durable on return.
///
/// The directory gets the backup's mode and owners. But if the user has prepared it, it keeps an
/// owner other than root, and stays closed to its group or to others if it was.
[[nodiscard]] Result<std::unique_ptr<Store>> set_up_directory(const Store::Options& options,
                                                              const OpenedBackup& backup,
                                                              const std::string& dir);

/// Copies the backup's `spool.protection` unless the target has one, even if the target is not new.
/// That file says how the last broker was secured, so that a broker that starts without its
/// security options does not expose the restored topics.
[[nodiscard]] Result<void> restore_protection(const OpenedBackup& backup, const LogEnv& target);

/// Returns a hint with the command that copies the backup's users and ACLs to `dir`. That command
/// overwrites the whole security file, so give the hint only if `dir` has no users or ACLs.
[[nodiscard]] std::string restore_security_hint(const std::string& backup, const std::string& dir);

/// Returns a warning if the target lacks users or ACLs that the backup has, or if either side's
/// cannot be read.
[[nodiscard]] std::optional<Diagnostic> missing_security(const OpenedBackup& backup, Store& target);

}  // namespace spool::backup
