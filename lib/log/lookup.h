#pragma once
/// Finds offsets: the start and end of a partition, the first record at or after a time, the newest
/// records.

#include <cstdint>
#include <map>
#include <optional>
#include <queue>
#include <vector>

#include "log/cursor.h"
#include "log/place.h"
#include "log/segment.h"
#include "log/walk.h"
#include "record/batch.h"

namespace spool {

/// Limit on what one batch may decompress to.
inline constexpr std::size_t kDecompressedBytesMax = std::size_t{256} << 20;

/// A partition as it was when looked at.
struct PartitionView {
  PartitionFiles files;  ///< the local ones
  Offset log_start;      ///< in either tier
  Offset log_end;        ///< where the next record goes: not before the recovery point
  /// Something does not read at the end, and whole batches follow it. Nobody has recovered the log
  /// since the machine stopped: the next appender ends it here.
  bool ends_at_damage = false;
  /// By segment. Searches fill it, so that repeated ones do not reopen old segments.
  mutable std::map<Offset, TimestampMs> max_timestamps = {};
  Offset local_start = {};  ///< as if there were no manifest
  RemoteLogPtr remote = {};

  /// The bases of the remote segments that are still needed, then those of the local ones.
  [[nodiscard]] std::vector<Offset> all_segments() const;
  /// For one of these: nullptr if it is local.
  [[nodiscard]] const RemoteSegment* remote_segment(Offset base) const {
    return remote && base < files.segments.front() ? remote->find(base) : nullptr;
  }
};

/// A missing folder reads as an empty partition. `known` spares parsing an unchanged manifest.
[[nodiscard]] Result<PartitionView> view_partition(const LogEnv& env, const PartitionPlace& place,
                                                   const RemoteLogPtr& known = nullptr);

/// Walks the segment `base` from its last index entry that holds to its end, behind damage too; all
/// below `promised` was known to be on disk.
[[nodiscard]] Result<WalkEnd> end_of_segment(const LogEnv& env, const PartitionPlace& place,
                                             Offset base, Offset promised = Offset(-1));

/// Size of all local .log files together.
[[nodiscard]] std::int64_t partition_bytes(const LogEnv& env, const PartitionPlace& place,
                                           const PartitionView& view);

/// The offset of the first record whose timestamp is at or after `time`; the log end when there is
/// none. Damage is passed over, but for a batch whose records cannot be taken apart: where one of
/// them is late enough by the header, the batch's base offset is the answer.
[[nodiscard]] Result<Offset> offset_for_time(const LogEnv& env, const PartitionPlace& place,
                                             const PartitionView& view, TimestampMs time);

/// The first record at or after `time` in a batch, not below `from`. Errc::kCorrupt where its
/// records cannot be taken apart.
[[nodiscard]] Result<std::optional<Offset>> first_in_batch(const BatchView& batch, Offset from,
                                                           TimestampMs time,
                                                           Decompressor& decompressor,
                                                           Buffer& scratch);

/// One record's place in a topic, ordered by time, then partition, then offset.
struct RecordTime {
  TimestampMs timestamp;
  PartitionId partition;
  Offset offset;
  auto operator<=>(const RecordTime&) const = default;
  /// For heaps of many records: Clang compiles the default comparison to slow code.
  [[nodiscard]] bool operator>(const RecordTime& other) const {
    if (timestamp != other.timestamp) return timestamp.value() > other.timestamp.value();
    if (partition != other.partition) return partition.value() > other.partition.value();
    return offset.value() > other.offset.value();
  }
};

/// Takes records as a search meets them.
class RecordTimes {
 public:
  virtual ~RecordTimes() = default;
  virtual void offer(const RecordTime& r) = 0;
  /// Whether a record of this time is of interest. What once was not never is again.
  [[nodiscard]] virtual bool wants(TimestampMs timestamp) const = 0;
};

/// Keeps the greatest `limit` of what is offered.
class NewestRecords : public RecordTimes {
 public:
  explicit NewestRecords(std::size_t limit) : limit_(limit) {}
  void offer(const RecordTime& r) override;
  [[nodiscard]] bool wants(TimestampMs timestamp) const override {
    return limit_ > 0 && (heap_.size() < limit_ || timestamp >= heap_.top().timestamp);
  }
  /// What was kept, in ascending order; leaves nothing.
  [[nodiscard]] std::vector<RecordTime> take();

 private:
  std::size_t limit_;
  std::priority_queue<RecordTime, std::vector<RecordTime>, std::greater<>> heap_;
};

/// Offers the records of [view.log_start, end) that a consumer would see. Goes from the newest
/// block to older ones, and stops where the time index shows that nothing older can be wanted.
/// Damage is passed over.
[[nodiscard]] Result<void> find_newest(const LogEnv& env, const PartitionPlace& place,
                                       const PartitionView& view, Offset end, bool read_committed,
                                       RecordTimes& times);

/// Offers the records of [from, to) that a consumer would see, in offset order. Damage is passed
/// over.
[[nodiscard]] Result<void> offer_range(const LogEnv& env, const PartitionPlace& place,
                                       const PartitionView& view, Offset from, Offset to,
                                       bool read_committed, RecordTimes& times);

}  // namespace spool
