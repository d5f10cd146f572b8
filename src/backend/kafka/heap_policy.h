#pragma once
/// How much freed memory glibc keeps while a command both reads records and sends them to a
/// cluster. By default it raises its thresholds to the largest block that was freed, so that after
/// one fetch response the heap of each thread would keep its peak.

#include <cstddef>
#include <malloc.h>

namespace spool {

/// Changes nothing before start(). Not thread-safe.
class HeapPolicy {
 public:
  /// `may_keep`: librdkafka allocates buffers for each batch, which are costly to fault in. They
  /// are kept while there are so few partitions that memory allows it.
  void start(bool may_keep) {
    keeps_ = may_keep && partitions_ <= kFewPartitions;
    // NOLINTBEGIN(concurrency-mt-unsafe)
    (void)::mallopt(M_MMAP_THRESHOLD, keeps_ ? kKeptBlockBytes : kSmallBlockBytes);
    (void)::mallopt(M_TRIM_THRESHOLD, keeps_ ? kKeptHeapBytes : kSmallBlockBytes);
    // NOLINTEND(concurrency-mt-unsafe)
  }
  /// For partitions that are read or written.
  void add_partitions(std::size_t count) {
    partitions_ += count;
    if (keeps_ && partitions_ > kFewPartitions) start(false);
  }

 private:
  static constexpr std::size_t kFewPartitions = 32;
  static constexpr int kSmallBlockBytes = 256 << 10;
  static constexpr int kKeptBlockBytes = 2 << 20;
  static constexpr int kKeptHeapBytes = 16 << 20;

  std::size_t partitions_ = 0;
  bool keeps_ = false;
};

}  // namespace spool
