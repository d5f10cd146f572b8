#include "backend/resume/loss_verdict.h"

#include <fmt/format.h>

namespace spool {

std::string loss_verdict(const TargetFindings& found) {
  using enum TargetFindings::Record;
  if (found.log_end < found.reached) return fmt::format("now ends at {}", found.log_end.value());
  switch (found.record) {
    case kSame:
      return {};
    case kDifferent:
      return fmt::format("offset {} now has another record", found.last.value());
    case kGone:
      return fmt::format("offset {} is gone", found.last.value());
    case kAborted:
      return fmt::format("the transaction of offset {} is aborted", found.last.value());
    case kUncompared:
      break;
  }
  if (found.restored_end && *found.restored_end <= found.last)
    return fmt::format("was restored from a backup that ends at {}", found.restored_end->value());
  if (found.epoch >= Epoch(0) && found.epoch < found.saved_epoch)
    return fmt::format("its leader epoch went back from {} to {}", found.saved_epoch.value(),
                       found.epoch.value());
  if (found.saved_epoch_end && *found.saved_epoch_end <= found.last)
    return fmt::format("a later leader truncated it to {}", found.saved_epoch_end->value());
  return {};
}

}  // namespace spool
