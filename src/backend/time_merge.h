#pragma once
/// Several partitions in timestamp order, each of them in offset order.

#include <list>
#include <queue>
#include <vector>

#include "backend/partition_reader.h"

namespace spool {

/// Not thread-safe. Borrows the readers, which need a `start` and an `end`, and keeps only as many
/// of them open as descriptors and memory allow.
class TimeMerge {
 public:
  explicit TimeMerge(std::vector<PartitionReader*> readers);

  /// The reader that stands at the next record; null at the end.
  [[nodiscard]] Result<PartitionReader*> next();

 private:
  struct Open {
    PartitionReader* reader;
    std::size_t bytes;
  };
  struct Head {
    RecordTime record;
    PartitionReader* reader;
    /// A total order: a reopened reader must come first again, though topics may tie on the rest.
    bool operator>(const Head& other) const {
      return record != other.record ? record > other.record : reader->at() > other.reader->at();
    }
  };

  [[nodiscard]] Result<void> advance(PartitionReader& reader);
  void enqueue(PartitionReader& reader, bool has_record);
  void account(PartitionReader& reader);

  std::vector<PartitionReader*> unopened_;
  const std::size_t open_max_;
  PartitionReader* current_ = nullptr;
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads_;
  std::list<Open> open_;  ///< least recently used first
  std::size_t open_bytes_ = 0;
};

}  // namespace spool
