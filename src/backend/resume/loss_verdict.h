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
    kUncompared,  ///< It cannot be compared: it has expired, was compacted, or access is denied.
    kSame,
    kDifferent,
    kGone,  ///< It is missing from a log that should have it.
    /// Its transaction is aborted. A backup may have a transaction's records, but not its commit.
    kAborted,
  };
  Offset reached;  ///< The log had reached this end offset at the checkpoint.
  Offset log_end;  ///< The log end offset now.
  /// The offset of the record that `record` describes: the job's last one, or one that was found to
  /// be gone. It is -1 if there is none.
  Offset last;
  Record record = Record::kUncompared;
  /// If the topic was restored from backups since the job last checked it, the lowest log end
  /// offset that those restores left.
  std::optional<Offset> restored_end = {};
  Epoch saved_epoch{-1};  ///< The leader epoch in the checkpoint, or -1.
  Epoch epoch{-1};        ///< The leader epoch now, or -1.
  /// The offset at which `saved_epoch` ends in the log of a later leader.
  std::optional<Offset> saved_epoch_end = {};
};

/// Returns a text that says why records must have been lost, or an empty text if nothing shows a
/// loss. The text completes "T-0 reached offset N, but ...", as in "now ends at 40".
///
/// 1. A log that ends below `reached` has lost records.
/// 2. Otherwise `record` decides: kSame means no loss, and kDifferent, kGone or kAborted a loss.
/// 3. With kUncompared, there is a loss if `restored_end` or `saved_epoch_end` is at or below
///    `last`, or if the leader epoch went back.
[[nodiscard]] std::string loss_verdict(const TargetFindings& found);

}  // namespace spool
