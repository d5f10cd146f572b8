#pragma once
/// The offsets that a group member repeats before it leaves, so that a broker keeps them while the
/// group is idle; see client::retain_offsets().
///
/// They are those that the member has committed or was assigned. An offset that is fetched at the
/// end may be older than a transaction that has just committed, and would move the group back.

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "group/offset_store.h"

namespace spool {

/// Thread-safe. Calls about a partition that the member does not own are ignored.
class OwnOffsets {
 public:
  void assign(const TopicPartition& at);
  void release(const TopicPartition& at);
  void release_topic(const std::string& topic);

  /// Takes the partition's offset from a fetch that has waited for open transactions.
  void on_fetched(const TopicPartition& at, Offset offset, const std::string& metadata);
  /// The partition's offset is in doubt until on_committed() or on_fetched().
  void on_sent(const TopicPartition& at);
  void on_committed(const TopicPartition& at, Offset offset, const std::string& metadata);

  /// Returns whether a day has passed since the last to_repeat(). With -p the group has no member,
  /// so its offsets expire even while the consumer runs.
  [[nodiscard]] bool is_due() const;
  /// Returns nothing while an offset is in doubt.
  [[nodiscard]] std::vector<OffsetChange> to_repeat();

 private:
  struct Entry {
    std::optional<Offset> offset;
    std::string metadata;
    bool in_doubt = false;
  };
  /// The steady clock would miss a suspension. Only one thread may use this, through to_repeat()
  /// and is_due().
  TimestampMs repeated_ = SystemClock().now();
  std::mutex mutex_;
  std::map<TopicPartition, Entry> owned_;
};

}  // namespace spool
