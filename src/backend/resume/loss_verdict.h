#pragma once
/// Decides whether a partition of a --resume job's target has lost records since the checkpoint, as
/// after a restore or an unclean leader election. The code for directories and for clusters gathers
/// the findings when a run starts, and both use this one decision. It does no I/O.

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"

namespace spool {

/// What the checkpoint says about one target partition, and what that partition has now.
struct TargetFindings {
  /// What has become of the record at the offset `last`.
  enum class Record : std::uint8_t {
    kUncompared,  ///< It has expired, was compacted, or may not be read.
    kSame,
    kDifferent,
    kGone,  ///< It is missing from a log that should have it.
    /// Its transaction is aborted. A backup may have a transaction's records, but not its commit.
    kAborted,
  };
  Offset reached;  ///< The log had reached this end offset at the checkpoint.
  Offset log_end;  ///< The log end offset now.
  Offset last;     ///< The offset of the job's last record, or of the one that is gone, or else -1.
  Record record = Record::kUncompared;
  /// The lowest log end offset among the restores that the job has not seen.
  std::optional<Offset> restored_end = {};
  Epoch saved_epoch{-1};  ///< The leader epoch in the checkpoint, or -1.
  Epoch epoch{-1};        ///< The leader epoch now, or -1.
  /// The offset at which `saved_epoch` ends in the log of a later leader.
  std::optional<Offset> saved_epoch_end = {};
};

/// Returns the evidence of a loss, as a text that completes "T-0 reached offset N, but ...". It is
/// empty if there is none.
///
/// A log that ends below `reached` has lost records. Otherwise `record` decides. Only if that is
/// kUncompared does indirect evidence count: a restore or a truncation that ended the log at or
/// below `last`, or a leader epoch that went back.
[[nodiscard]] std::string loss_verdict(const TargetFindings& found);

}  // namespace spool
