#pragma once
/// Supports the provisional markers with which `replay --verbatim --groups` ends the transactions
/// that are open at the end of its copy, so that consumers of the copy can read past them. Such a
/// marker commits its transaction if the source has decided to commit it, and otherwise aborts it.
///
/// The markers take offsets that belong to the source's next records, so the next run removes them
/// before it continues. VerbatimRun writes them, and VerbatimCopy removes them. That class also
/// writes such markers before a gap in the source, where they stay.

#include <map>

#include "backend/admin.h"
#include "backend/consumer.h"

namespace spool {

/// A marker with this coordinator epoch is provisional. No coordinator has a negative epoch, and
/// tools use -1.
inline constexpr std::int32_t kProvisionalEpoch = -2;

/// Returns the partition's log end offset without the provisional markers at its end.
[[nodiscard]] Result<Offset> end_of_copied(const LogEnv& env, const PartitionPlace& place,
                                           const PartitionView& view);
/// Truncates the partition to `end`, and keeps no copy of what it removes. It does nothing if the
/// partition ends there.
[[nodiscard]] Result<void> remove_provisional_markers(const LogEnv& env, Appender& appender,
                                                      Offset end);

/// This says how the source has ended the transactions that are open at some offset.
struct TransactionOutcomes {
  /// This says by producer ID whether the transaction is committed. An undecided one is false or
  /// absent.
  std::map<std::int64_t, bool> committed;
  bool complete = true;  ///< If false, a transaction that is absent may have been committed.
};
/// Reads the source from `from` on for the markers of the `open` transactions, which are of one
/// partition and at least one. Asks the coordinators about those without a marker, for up to 2
/// seconds.
[[nodiscard]] Result<TransactionOutcomes> find_outcomes(Consumer& consumer, Admin& admin,
                                                        const TopicInfo& topic, Offset from,
                                                        const std::vector<OpenTransaction>& open);

}  // namespace spool
