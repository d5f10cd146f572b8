#pragma once
/// Reads the backlog of several partitions in timestamp order, for a job that mixes them in its
/// target. Read one after the other, they would leave a stale record as the last one of a key.
///
/// The backlog ends where the logs ended when the merge began, so an idle partition holds up
/// nothing. A partition that loses its leader is left out. Unlike a plain TimeMerge, it never
/// blocks for long, so the caller can commit and take part in rebalances.

#include <vector>

#include "backend/time_merge.h"

namespace spool {

/// Not thread-safe. Borrows its arguments. To read on, release() each reader, give a followed one
/// back its `end` of kNoLimit, and open it at its position().
class BacklogMerge {
 public:
  /// Whether more than one of the readers has a backlog.
  [[nodiscard]] static bool is_needed(const std::vector<PartitionReader*>& readers);
  /// Closes the readers, and gives each an `end` if it has none.
  BacklogMerge(Consumer& consumer, const std::vector<PartitionReader*>& readers,
               TimeMerge::TimeOf time_of = {});

  /// The reader that stands at the next record. Null if the merge is done() or stalled(), and after
  /// every few megabytes, so that the caller can do its periodic work.
  [[nodiscard]] Result<PartitionReader*> next();
  [[nodiscard]] bool done() const { return done_; }
  /// Whether a record is on its way. The caller should wait for the consumer.
  [[nodiscard]] bool stalled() const { return merge_.awaited() != nullptr; }
  /// The topic that has caused the error of next().
  [[nodiscard]] std::string failed_topic() const { return merge_.failed().at().topic; }
  /// Closes a reader, with its position() at the first record that next() has not returned. After
  /// that, next() must not be called.
  void release(PartitionReader& reader) { merge_.remove(reader); }

 private:
  void drop_leaderless();

  Consumer& consumer_;
  std::vector<PartitionReader*> readers_;
  TimeMerge merge_;
  std::int64_t round_bytes_ = 0;  ///< returned since the last null
  std::int64_t next_leader_check_ms_ = 0;
  bool done_ = false;
};

}  // namespace spool
