#pragma once
/// Stored records that an appender finds to be gone for certain.

#include <atomic>

#include "log/place.h"

namespace spool {

/// Lets a command count the loss of the offsets [from, to). An error leaves the log as it is, so
/// that the next appender finds the loss again. Called on any thread that appends.
using LossObserver = Result<void> (*)(const PartitionPlace& place, Offset from, Offset to);
inline std::atomic<LossObserver> loss_observer{nullptr};

/// Call it before the log is continued after the loss.
[[nodiscard]] inline Result<void> note_lost_offsets(const PartitionPlace& place, Offset from,
                                                    Offset to) {
  const LossObserver observer = loss_observer;
  return observer != nullptr && from < to ? observer(place, from, to) : Result<void>();
}

}  // namespace spool
