#pragma once
/// `DIR/spool.reserve` holds disk space for deleting a topic on a full disk: deletion must write a
/// new `spool.topics` before it can free anything. The content has no meaning, and the file may be
/// missing. Callers hold the `topics` lock.

#include "base/result.h"
#include "log/place.h"

namespace spool {

/// Grows the reserve to fit the current topic list, as far as the disk allows.
void fill_reserve(const LogEnv& env);
[[nodiscard]] Result<void> release_reserve(const LogEnv& env);

/// Calls `write` once more, with the reserve released, if the disk is full.
[[nodiscard]] Result<void> using_reserve(const LogEnv& env,
                                         const std::function<Result<void>()>& write);

}  // namespace spool
