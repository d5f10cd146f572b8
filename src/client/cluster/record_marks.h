#pragma once
/// The origins of the records that a producer holds, so that it can name a refused one, and where
/// the acknowledged ones are stored.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "group/offset_store.h"
#include "record/record.h"

namespace spool::remote {

/// Which record of which source; the caller gives it its meaning.
struct Mark {
  std::int32_t source = -1;
  Offset offset;
};

/// Consecutive records that a partition has acknowledged.
struct Stored {
  TopicPartition at;
  Offset base;  ///< -1 if the broker did not say
  std::int32_t records = 0;
  Mark last;
  Epoch leader_epoch{-1};  ///< of the partition, as known before they were sent
  std::optional<TimestampMs> append_time = {};  ///< if the broker has replaced their timestamps
};

/// By ascending index. A record without a mark of its own follows the one before it.
class Marks {
 public:
  void add(std::int64_t index, Mark mark) {
    const Run* const run = runs_.empty() ? nullptr : &runs_.back();
    if (run == nullptr || run->second.source != mark.source ||
        mark.offset - run->second.offset != index - run->first)
      runs_.emplace_back(index, mark);
  }
  /// `index` is not below the first one that was added.
  [[nodiscard]] Mark at(std::int64_t index) const {
    const auto run = std::prev(std::ranges::upper_bound(runs_, index, {}, &Run::first));
    return {run->second.source, run->second.offset + (index - run->first)};
  }
  [[nodiscard]] std::size_t runs() const { return runs_.size(); }

 private:
  using Run = std::pair<std::int64_t, Mark>;
  std::vector<Run> runs_;
};

}  // namespace spool::remote
