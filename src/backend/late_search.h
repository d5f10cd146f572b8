#pragma once
/// Ranges of timestamps, and how far a reader looks for their records where data is downloaded.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "record/batch.h"

namespace spool {

struct TimeRange {
  TimestampMs from{0};
  TimestampMs before{INT64_MAX};

  [[nodiscard]] bool has(TimestampMs time) const { return time >= from && time < before; }
  bool operator==(const TimeRange&) const = default;
};

/// Whether a record is older than an earlier one by more than healthy producers differ.
[[nodiscard]] inline bool is_late(TimestampMs time, TimestampMs newest) {
  constexpr std::int64_t kUsualDisorderMs = 60'000;
  return time.value() >= 0 && newest > time && newest - time > kUsualDisorderMs;
}

/// Counts the bytes of the batches that reach the end of a range, since the last record in it.
/// Reading a partition again changes neither the counts nor the place where the search ends.
class LateSearch {
 public:
  /// `append_time`: the topic's broker sets the timestamps.
  LateSearch(TimeRange range, std::int64_t bytes, bool append_time)
      : range_(range), bytes_max_(bytes), append_time_(append_time) {}

  [[nodiscard]] const TimeRange& range() const { return range_; }
  void note_batch(const BatchHeader& batch) {
    if (batch.next_offset() <= counted_to_ || end_) return;
    counted_to_ = batch.next_offset();
    undecided_ = batch.max_timestamp >= range_.before ? batch.size() : 0;
    beyond_ += undecided_;
    if (range_.has(batch.max_timestamp)) within_ += batch.size();
    ordered_ = append_time_ && batch.append_time() && undecided_ > 0;
  }
  void note_record(TimestampMs time) {
    if (!range_.has(time)) return;
    within_ += std::exchange(undecided_, 0);
    beyond_ = 0;
  }
  /// Whether the search is over, once all records below `position` were noted.
  [[nodiscard]] bool ends_at(Offset position) {
    if (!end_ && position >= counted_to_ &&
        (ordered_ || beyond_ >= std::max(bytes_max_, within_ / kShareOfRange)))
      end_ = position;
    return end_ && position >= *end_;
  }
  /// The offsets below `end` that were not read, and may have records of the range.
  [[nodiscard]] std::int64_t unsearched(Offset end) const {
    return end_ && !ordered_ ? end - *end_ : 0;
  }

 private:
  static constexpr std::int64_t kShareOfRange = 4;

  TimeRange range_;
  std::int64_t bytes_max_;
  bool append_time_;
  bool ordered_ = false;  ///< no late record can follow
  std::int64_t within_ = 0;
  std::int64_t beyond_ = 0;
  std::int64_t undecided_ = 0;  ///< the present batch, until it shows a record of the range
  Offset counted_to_;
  std::optional<Offset> end_;
};

}  // namespace spool
