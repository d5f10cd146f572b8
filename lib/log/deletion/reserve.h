#pragma once
/// `DIR/spool.reserve` holds disk space for deleting records on a full disk: that takes a new
/// `spool.topics`, checkpoint or segment before it frees anything. The content has no meaning, and
/// the file may be missing.

#include "base/result.h"
#include "log/place.h"

namespace spool {

/// Grows the reserve to fit the current topic list, as far as the disk allows.
void fill_reserve(const LogEnv& env);
/// Grows a missing or smaller reserve where the file system needs a large one. Leaves a nearly full
/// disk alone, because another process may have just released the reserve.
void top_up_reserve(const LogEnv& env);
[[nodiscard]] Result<void> release_reserve(const LogEnv& env);

/// Calls `write` once more, with the reserve released, if the disk is full.
[[nodiscard]] Result<void> using_reserve(const LogEnv& env,
                                         const std::function<Result<void>()>& write);

/// For an operation of several steps: once released, the reserve is refilled on destruction.
class ReserveGuard {
 public:
  explicit ReserveGuard(const LogEnv& env) : env_(env) {}
  ReserveGuard(const ReserveGuard&) = delete;
  ReserveGuard& operator=(const ReserveGuard&) = delete;
  ~ReserveGuard() {
    if (released_) fill_reserve(env_);
  }

  /// Releases the reserve at the first Errc::kNoSpace. True if the step is worth another try.
  [[nodiscard]] bool release_for(const Error& error);

 private:
  const LogEnv& env_;
  bool released_ = false;
};

}  // namespace spool
