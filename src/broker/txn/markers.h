#pragma once
/// Ending a transaction in the partitions that it wrote to.

#include <functional>
#include <memory>
#include <vector>

#include "broker/broker.h"
#include "protocol/errors.h"
#include "record/marker.h"

namespace spool::broker {

struct MarkerRun {
  TxnMarker marker;
  std::vector<TopicPartition> at;
  std::vector<kafka::ErrorCode> errors;  ///< one for each of `at`, from `written` on
};

/// Writes the marker to each partition; those of the committed offsets end what is committed there.
/// `written` is called when readers can see what came of it, and not where one failed; then
/// `on_disk`, which hears whether all is there. A partition that is gone, or whose producer has a
/// newer epoch, needs no marker.
/// Both from any thread, perhaps within this call.
void write_markers(Broker& broker, const std::shared_ptr<MarkerRun>& run,
                   std::function<void()> written, std::function<void(bool ok)> on_disk);

/// The same for partitions that this node leads, where there are several: those that it does not
/// are errors.
void write_markers_here(Broker& broker, const std::shared_ptr<MarkerRun>& run,
                        std::function<void()> written, std::function<void(bool ok)> on_disk);

}  // namespace spool::broker
