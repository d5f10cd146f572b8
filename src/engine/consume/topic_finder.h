#pragma once
/// Finds the topics that the options of consume or replay select, and under -f the topics and
/// partitions that appear later.

#include <functional>
#include <map>
#include <string>

#include "backend/consumer.h"
#include "engine/consume/consume_options.h"

namespace spool {

/// How often to look again for a missing topic, or for the leader of a partition.
inline constexpr int kMissingRetryMs = 250;

/// For one thread. Borrows the consumer and the options.
class TopicFinder {
 public:
  /// Called for a new or grown topic, with all of its selected partitions.
  using Found = std::function<Result<void>(const TopicInfo&, const std::vector<PartitionId>&)>;
  TopicFinder(Consumer& consumer, const ConsumeOptions& options, Found found)
      : consumer_(consumer), options_(options), found_(std::move(found)) {}

  /// Those that exist.
  [[nodiscard]] const std::map<std::string, TopicInfo>& topics() const { return topics_; }
  /// Whether the first discover() is over, so that what is found now is new.
  [[nodiscard]] bool discovered() const { return discovered_; }
  [[nodiscard]] bool named_topic_missing() const;
  /// Whether the command continues if the topic is deleted.
  [[nodiscard]] bool survives_deletion(const std::string& topic) const;

  /// `last`: no further look follows, so an outage is an error.
  [[nodiscard]] Result<void> discover(bool last = false);
  /// Polls the consumer, and calls discover() if it has news or the time has come.
  [[nodiscard]] Result<void> poll();
  void prepare_wait(WaitSet& wait);

  /// For partitions that somebody else has seen first.
  [[nodiscard]] Result<void> add(const TopicInfo& topic);
  void forget(const std::string& topic);

 private:
  [[nodiscard]] Result<void> discover_topic(const std::string& name, bool may_be_missing);
  [[nodiscard]] Result<void> discover_matching(bool last);
  [[nodiscard]] bool awaits_topics() const;

  Consumer& consumer_;
  const ConsumeOptions& options_;
  const Found found_;
  std::map<std::string, TopicInfo> topics_;
  bool discovered_ = false;
  std::int64_t next_discovery_ms_ = 0;
};

}  // namespace spool
