#pragma once
/// `spool topics backup`: takes a snapshot of a log directory, stages what has changed, closes its
/// transactions, and commits all of it in one step (store/staged_update.h).
///
/// 1. No file of the previous backup changes before that commit.
/// 2. A batch leaves the backup only if the source has it, has a log start offset beyond it, or may
///    have compacted it, and no lowered limit deletes it. Otherwise its whole topic is kept.
/// 3. No transaction is open in a backup, so an unchanged partition needs no markers.

#include <string>
#include <vector>

#include "base/reporter.h"
#include "store/store.h"

namespace spool::backup {

/// What becomes of a topic that the source has lost, recreated, has an older state of, or deletes
/// records of by a lowered limit.
enum class OnLoss : std::uint8_t { kKeepCopy, kFollowSource };

struct Report {
  std::vector<Error> problems;  ///< kept topics, and damage in the source
  std::vector<Diagnostic> diagnostics;
  std::int64_t copied_bytes = 0;
};

/// Errc::kConflict if `dir` is neither missing, nor empty, nor an untouched backup of this source.
[[nodiscard]] Result<Report> back_up(Store& source, Store::Options options, const std::string& dir,
                                     OnLoss on_loss);

/// Whether `path` is `dir` or lies below it. Neither has to exist.
[[nodiscard]] bool is_within(const std::string& path, const std::string& dir);

}  // namespace spool::backup
