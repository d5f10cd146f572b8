#pragma once
/// Ends the --follow of consume or replay, at an end time or on demand. Each range then ends where
/// its log does, so the records that have arrived by then are still read.

#include <optional>
#include <vector>

#include "backend/partition_reader.h"
#include "base/clock.h"
#include "engine/options/consume_options.h"

namespace spool {

class FollowEnd {
 public:
  explicit FollowEnd(const ConsumeOptions& options)
      : follows_(options.follow), time_(options.follow_until) {}

  /// Returns whether records are awaited beyond the present ends of the logs.
  [[nodiscard]] bool follows() const { return follows_ && !has_passed_; }
  [[nodiscard]] bool has_passed() const { return has_passed_; }
  /// Returns whether the clock has reached the end time, and pass() has yet to be called.
  [[nodiscard]] bool is_due() const {
    return time_ && !has_passed_ && SystemClock().now() >= *time_;
  }
  void prepare_wait(WaitSet& wait) const {
    if (time_ && !has_passed_) wait.at_most(*time_ - SystemClock().now());
  }

  void pass() { has_passed_ = true; }
  /// Ends the range of each reader at its last stable offset.
  template <class Readers>
  [[nodiscard]] static Result<void> end_ranges(Consumer& consumer, Readers& readers) {
    std::vector<Fetcher*> logs;
    for (const PartitionReader& reader : readers)
      logs.push_back(reader.fetcher.get());
    TRY(consumer.load_offsets(logs, {.last_stable = true}));
    for (PartitionReader& reader : readers) {
      reader.end = reader.fetcher->last_stable;
      reader.fetcher->ready = true;
    }
    return {};
  }

 private:
  const bool follows_;
  const std::optional<TimestampMs> time_;
  bool has_passed_ = false;
};

}  // namespace spool
