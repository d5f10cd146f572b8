#pragma once
/// A comparison's wait for an open transaction of the database. It warns once the wait is long, and
/// applies --timeout.

#include "engine/sources/tables/capture_commits.h"

namespace spool {

class TransactionWait {
 public:
  /// Borrows its arguments.
  TransactionWait(const CaptureContext& context, const CaptureCommits& commits)
      : context_(context), commits_(commits) {}

  /// Call it often during the wait. `pid` is that of the transaction, or empty if it is unknown.
  /// Once --timeout has passed, it fails, or with -f returns false.
  [[nodiscard]] Result<bool> goes_on(const std::string& pid);
  /// The next call of that begins another wait.
  void end() { since_ms_.reset(); }

 private:
  const CaptureContext& context_;
  const CaptureCommits& commits_;
  std::optional<std::int64_t> since_ms_;
};

}  // namespace spool
