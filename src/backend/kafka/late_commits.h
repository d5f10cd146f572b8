#pragma once
/// A commit has the name of its topic, and no ID. If the topic is deleted and created again while
/// the commit is under way, its offset applies to the new topic, whose first records the group
/// would skip. So a consumer that learns of a deletion takes its last commit back.

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "backend/consumer.h"
#include "group/offset_store.h"

namespace spool {

class KafkaBackend;

/// Only on_sent() may be called from another thread.
class LateCommits {
 public:
  LateCommits(KafkaBackend& backend, std::string group)
      : backend_(backend), group_(std::move(group)) {}

  void on_subscribed(const std::string& topic, const Uuid& id) { ids_[topic] = id; }
  void on_sent(const PartitionOffsets& offsets, const std::string& metadata);
  /// Looks for last commits in the `deleted` topics, which the group now has for their successors.
  void find(const std::set<std::string>& deleted);
  [[nodiscard]] bool empty() const { return found_.empty(); }
  /// Removes what find() has found, or warns. A broker allows that only while no member reads the
  /// topic, so the consumer must have left the group.
  void remove();

 private:
  struct Sent {
    Offset offset;
    std::shared_ptr<const std::string> metadata;  ///< This is the text for all partitions.
  };
  [[nodiscard]] Result<void> find_in(const std::string& topic, const Uuid& old_id);

  KafkaBackend& backend_;
  std::string group_;
  std::map<std::string, Uuid> ids_;
  std::mutex mutex_;  ///< guards `sent_`
  std::map<TopicPartition, Sent> sent_;
  std::vector<OffsetChange> found_;
};

}  // namespace spool
