#pragma once
/// A Batcher's state for one topic, and the batch sizes that follow from its configs.

#include <algorithm>
#include <atomic>

#include "backend/directory/batcher.h"

namespace spool {

class Batcher::Topic {
 public:
  /// Lengths and deltas of a record without headers.
  static constexpr std::size_t kRecordOverheadMax = 36;
  /// Segments may be tiny, in tests say; batches need not follow.
  static constexpr std::int64_t kSegmentMin = std::int64_t{16} << 10;

  explicit Topic(TopicInfo topic) : info(std::move(topic)) { add_lanes(info.partitions); }
  void configure(const TopicInfo& now, const TopicOptions& topic_options,
                 std::size_t wanted_batch_bytes) {
    options = topic_options;
    flush = options.flush;
    const std::size_t most =
        std::min(options.batch_bytes_max,
                 static_cast<std::size_t>(std::max(segment_bytes_of(now), kSegmentMin)));
    batch_limit = std::min(most, 2 * wanted_batch_bytes);
    batch_bytes = std::min(wanted_batch_bytes, most / 2 + 1);
  }
  void add_lanes(std::span<const PartitionId> all) {
    for (const PartitionId id : all.subspan(lanes.size()))
      lanes.push_back({this, id, nullptr, false, {}, std::nullopt});
  }
  /// The partitions may have gaps in a foreign directory.
  [[nodiscard]] Lane& lane(PartitionId id) {
    const auto i = static_cast<std::size_t>(id.value());
    if (i < lanes.size() && lanes[i].partition == id) return lanes[i];
    return *std::ranges::lower_bound(lanes, id, {}, &Lane::partition);
  }
  /// The longest piece that a batch takes beside others.
  [[nodiscard]] std::size_t piece_limit() const {
    return batch_limit > batch_bytes + kRecordOverheadMax
               ? batch_limit - batch_bytes - kRecordOverheadMax
               : 0;
  }

  const TopicInfo info;  ///< as it was opened
  TopicOptions options;
  std::atomic<bool> flush = false;  ///< of `options`, for the sync thread
  std::size_t batch_bytes = 0;      ///< a batch is sent when it has so many
  std::size_t batch_limit = 0;      ///< and takes no record that brings it above this
  std::deque<Lane> lanes;           ///< by partition; others point to them
  std::int64_t added = 0;
  std::int64_t acknowledged = 0;  ///< guarded by mutex_
};

}  // namespace spool
