#pragma once
/// A search with -g commits past every record that it has read, matching or not. If the offsets
/// were not committed by consume, the user has probably forgotten --peek.

#include <atomic>
#include <string>

#include "backend/consumer.h"
#include "base/reporter.h"

namespace spool {

class SearchNotice {
 public:
  /// `before` has the group's offsets in the partitions that the command reads.
  SearchNotice(std::string group, std::map<TopicPartition, OffsetValue> before, Reporter reporter)
      : group_(std::move(group)), before_(std::move(before)), reporter_(std::move(reporter)) {}

  /// Reports the first commit that passes such an offset. Any thread.
  void committed(const PartitionOffsets& offsets);

 private:
  const std::string group_;
  const std::map<TopicPartition, OffsetValue> before_;
  const Reporter reporter_;
  std::atomic<bool> reported_{false};
};

}  // namespace spool
