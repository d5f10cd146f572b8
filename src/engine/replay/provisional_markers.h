#pragma once
/// Helps `replay --verbatim --groups` end the transactions that are still open where its copy ends,
/// so that consumers of the copy can read past them. The replay ends each with a provisional
/// marker, which is a marker that the source does not have at that offset. The marker commits the
/// transaction if the source has decided to commit it, and otherwise aborts it.
///
/// The markers take offsets that belong to the source's next records, so the next run removes them
/// before it continues. VerbatimRun writes them, and VerbatimCopy removes them.
///
/// Provisional markers stay in one case: when the source has deleted records before they were
/// copied. The real markers may be among those records.

#include <map>

#include "backend/admin.h"
#include "backend/consumer.h"

namespace spool {

/// A marker with this coordinator epoch is provisional. No coordinator has a negative epoch, and
/// tools use -1.
inline constexpr std::int32_t kProvisionalEpoch = -2;

/// Returns the log end offset of a partition of the copy, without the provisional markers at its
/// end. `view` gives the partition's current start and end offsets.
[[nodiscard]] Result<Offset> end_of_copied(const LogEnv& env, const PartitionPlace& place,
                                           const PartitionView& view);
/// Truncates the partition to `end`, the result of end_of_copied(), and keeps no copy of what is
/// removed. Does nothing if the partition already ends there.
[[nodiscard]] Result<void> remove_provisional_markers(const LogEnv& env, Appender& appender,
                                                      Offset end);

/// This says how the source has ended the transactions that are open where the copy ends.
struct TransactionOutcomes {
  /// This says by producer ID whether the transaction is committed. An undecided one is false or
  /// absent.
  std::map<std::int64_t, bool> committed;
  /// False if some transaction's state could not be found out. That transaction is absent from
  /// `committed`, although the source may have committed it.
  bool complete = true;
};
/// Finds out how the source has ended the `open` transactions, which must be at least one and all
/// of one partition. Searches the source's log for their markers, starting at `from`. For those
/// without a marker, it asks the coordinators for up to 2 seconds.
[[nodiscard]] Result<TransactionOutcomes> find_outcomes(Consumer& consumer, Admin& admin,
                                                        const TopicInfo& topic, Offset from,
                                                        const std::vector<OpenTransaction>& open);

}  // namespace spool
