#pragma once
/// The markers with which a verbatim copy ends the transactions that are open at its end. They take
/// offsets that belong to the source, so the next run removes them before it continues.
///
/// A marker ends its transaction as the source has decided it, and aborts an undecided one.

#include <map>

#include "backend/admin.h"
#include "backend/consumer.h"

namespace spool {

/// Identifies such a marker. No coordinator has a negative epoch, and tools use -1.
inline constexpr std::int32_t kProvisionalEpoch = -2;

/// The end of the partition without its provisional markers.
[[nodiscard]] Result<Offset> end_of_copied(const LogEnv& env, const PartitionPlace& place,
                                           const PartitionView& view);
[[nodiscard]] Result<void> remove_provisional_markers(const LogEnv& env, Appender& appender,
                                                      Offset end);

/// What the source says of transactions that are open at an offset.
struct TransactionOutcomes {
  std::map<std::int64_t, bool> committed;  ///< by producer ID; false also for an undecided one
  bool complete = true;                    ///< false: one may be committed, and lack its marker
};
/// Reads on from `from` for their markers, and asks the coordinators about those that have none.
[[nodiscard]] Result<TransactionOutcomes> find_outcomes(Consumer& consumer, Admin& admin,
                                                        const TopicInfo& topic, Offset from,
                                                        const std::vector<OpenTransaction>& open);

}  // namespace spool
