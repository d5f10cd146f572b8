#pragma once
/// Tells the user when a member has waited long for its group to give it a partition.

#include <list>
#include <optional>
#include <string>

#include "base/long_wait.h"
#include "engine/sources/topics/consumed_partition.h"

namespace spool {

class GroupWaitNotice {
 public:
  /// Starts or ends the wait, by the present assignments of `consumer` in `group`.
  void update(const std::list<ConsumedPartition>& partitions, Consumer& consumer,
              const std::string& group);
  [[nodiscard]] bool is_waiting() const { return waiting_.has_value(); }

 private:
  std::optional<LongWait> waiting_;
  const char* waiting_for_ = nullptr;
  std::int64_t idle_since_ms_ = INT64_MAX;  ///< Under -f, this member is a spare since then.
  bool reported_idle_ = false;
};

}  // namespace spool
