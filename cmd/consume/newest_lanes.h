#pragma once
/// Which records of a topic are its newest N, for `consume -n N`; and which its first, for -n +N.

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "consume/lane.h"

namespace spool {

/// The first record of each partition at or after the cut.
class FirstOffsets : public RecordTimes {
 public:
  explicit FirstOffsets(const std::optional<RecordTime>& cut) : cut_(cut) {}
  void offer(const RecordTime& r) override {
    if (cut_ && r < *cut_) return;
    Offset& first = offsets.emplace(r.partition, r.offset).first->second;
    first = std::min(first, r.offset);
  }
  [[nodiscard]] bool wants(TimestampMs timestamp) const override {
    return !cut_ || timestamp >= cut_->timestamp;
  }
  std::map<PartitionId, Offset> offsets;

 private:
  const std::optional<RecordTime> cut_;
};

struct NewestLanes {
  std::vector<Lane*> lanes;       ///< that have such records; their `start` is the first one
  std::optional<RecordTime> cut;  ///< the first of all; unset: all records are
};

/// `all` are the lanes of one topic: each then ends where it is stable, and starts there too when
/// it has none of the newest `count`.
[[nodiscard]] Result<NewestLanes> find_newest_lanes(const LaneContext& context,
                                                    const std::vector<Lane*>& all,
                                                    std::int64_t count);

/// For `consume -n +N`: how many records of each topic are passed over yet, also of those that come
/// later.
class PassedOver {
 public:
  void begin(const std::string& topic, std::int64_t records) {
    if (records > 0) left_[topic] = records;
  }
  void forget(const std::string& topic) { left_.erase(topic); }
  [[nodiscard]] bool done() const { return left_.empty(); }
  /// Whether the next record of the topic is one of them.
  [[nodiscard]] bool take(const std::string& topic) {
    if (done()) return false;
    const auto left = left_.find(topic);
    if (left == left_.end()) return false;
    if (--left->second == 0) left_.erase(left);
    return true;
  }

 private:
  std::map<std::string, std::int64_t> left_;
};

}  // namespace spool
