#pragma once
/// A search with -g commits past every record that it has read, matching or not. If the offsets
/// were not committed by consume, the user has probably forgotten --peek.

#include <atomic>
#include <string>

#include "backend/consumer.h"
#include "backend/undo_point.h"
#include "base/reporter.h"

namespace spool {

class SearchNotice {
 public:
  /// `found` is the group before the search, and `log_starts` has each partition that is searched.
  SearchNotice(std::string group, const GroupRecord& found, const PartitionOffsets& log_starts,
               Reporter reporter);

  /// Reports the first commit that passes such an offset. Any thread.
  void committed(const PartitionOffsets& offsets);

 private:
  const std::string group_;
  const Reporter reporter_;
  OffsetsBefore before_;
  PartitionOffsets backlog_starts_;  ///< where another consumer may continue
  std::atomic<bool> reported_{false};
};

}  // namespace spool
