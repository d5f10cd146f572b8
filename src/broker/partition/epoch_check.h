#pragma once
/// The leader epoch file has no checksum, and replicas truncate by what it says. So it is held
/// against the batches, and rebuilt from them.

#include <functional>
#include <optional>
#include <vector>

#include "log/epochs.h"
#include "record/batch.h"

namespace spool::broker {

/// The local records of a partition.
struct EpochSource {
  Offset start;
  Offset end;
  /// The batch that holds an offset, or else the next one; nullopt if none can be read.
  std::function<std::optional<BatchHeader>(Offset)> batch_at;
};

/// Compares both ends of the log and the newest changes of epoch. The scrub compares the rest.
[[nodiscard]] bool epochs_fit(const std::vector<EpochStart>& epochs, const EpochSource& log);

/// Finds each change of epoch by bisection. No CRC covers a batch's epoch either, so this gives
/// nullopt where the epochs do not ascend or exceed `newest`.
[[nodiscard]] std::optional<std::vector<EpochStart>> epochs_of_batches(const EpochSource& log,
                                                                       Epoch newest);

}  // namespace spool::broker
