#pragma once
/// Decides, for directories and clusters alike, whether a partition of a job's target has lost
/// records that a checkpoint saw. It does no I/O.

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"

namespace spool {

struct TargetFindings {
  enum class Record : std::uint8_t {
    kUncompared,  ///< it has expired, was compacted, or may not be read
    kSame,
    kDifferent,
    kGone,     ///< from a log that should have it
    kAborted,  ///< a backup may have the records of a transaction, but not its commit
  };
  Offset reached;  ///< by the log at the checkpoint
  Offset log_end;
  Offset last;  ///< of the job's last record, or of the one that is gone; -1 without either
  Record record = Record::kUncompared;
  /// The lowest log end among the restores that the job has not seen.
  std::optional<Offset> restored_end = {};
  Epoch saved_epoch{-1};  ///< of the leader
  Epoch epoch{-1};
  std::optional<Offset> saved_epoch_end = {};  ///< as a later leader has it
};

/// The evidence of a loss, which completes "T-0 reached offset N, but ..."; empty if there is none.
[[nodiscard]] std::string loss_verdict(const TargetFindings& found);

}  // namespace spool
