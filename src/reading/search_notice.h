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
  SearchNotice(std::string group, Reporter reporter)
      : group_(std::move(group)), reporter_(std::move(reporter)) {}

  /// For each partition of the command, before the first commit.
  void add(const TopicPartition& at, const GroupRecord& group);
  /// Reports the first commit that passes such an offset. Any thread.
  void committed(const PartitionOffsets& offsets);

 private:
  const std::string group_;
  const Reporter reporter_;
  OffsetsBefore before_;
  PartitionOffsets unnoted_;  ///< those of `before_` whose commits lack the note of consume
  std::atomic<bool> reported_{false};
};

}  // namespace spool
