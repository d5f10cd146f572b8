#pragma once
/// `spool.security`: the users, ACLs and quotas of a directory. See spool-formats(5).

#include "base/result.h"
#include "security/records.h"
#include "security/state.h"

namespace spool {
struct LogEnv;
}

namespace spool::security {

inline constexpr const char* kSecurityFile = "spool.security";

struct StateFile {
  State state = {};
  bool replicated = false;  ///< a copy of a cluster's state
};

/// An empty state if none was ever stored. Errc::kCorrupt if the file is damaged, lost or of a
/// newer format. On a cluster member, this is the last state that the node applied.
[[nodiscard]] Result<StateFile> read_state_file(const LogEnv& env);
[[nodiscard]] Result<State> read_state(const LogEnv& env);

/// Both are durable on return. The caller must have exclusive access to the directory.
[[nodiscard]] Result<void> write_records(const LogEnv& env, const Records& records, bool replicated,
                                         const char* name = kSecurityFile);
[[nodiscard]] Result<State> store_changes(const LogEnv& env, const State& state,
                                          const Changes& changes);

/// Records that the directory has a state file, so that its loss is detected. A failure is only
/// reported as a notice, because the state itself is already stored.
void mark_secured(const LogEnv& env);

/// Changes a directory without a broker, under its locks; the store must be open for writing.
/// Errc::kServed if a broker is running, Errc::kConflict on a cluster member.
[[nodiscard]] Result<void> change_offline(const LogEnv& env, const Edit& edit);

}  // namespace spool::security
