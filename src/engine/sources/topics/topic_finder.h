#pragma once
/// Finds the topics that consume or replay reads: those that the command line names, and those that
/// match the pattern of --include. With --follow, it also finds topics and partitions that appear
/// later. It asks a Consumer, and passes each topic to a callback.

#include <functional>
#include <map>
#include <string>

#include "backend/consumer.h"
#include "engine/options/consume_options.h"

namespace spool {

/// A missing topic, or a partition without a leader, is checked again after this time.
inline constexpr int kMissingRetryMs = 250;

/// Call discover() once, and then poll() between reads. One thread uses the object, which borrows
/// the consumer and the options.
class TopicFinder {
 public:
  /// Receives a topic that is new or has gained partitions. The list has all of the topic's
  /// selected partitions, not only the new ones.
  using Found = std::function<Result<void>(const TopicInfo&, const std::vector<PartitionId>&)>;
  TopicFinder(Consumer& consumer, const ConsumeOptions& options, Found found)
      : consumer_(consumer), options_(options), found_(std::move(found)) {}

  /// Returns the selected topics that have been found, by name.
  [[nodiscard]] const std::map<std::string, TopicInfo>& topics() const { return topics_; }
  /// Returns the topics that the first discover() has looked up. The outputs of a `--to` stage are
  /// among them if that took no further request.
  [[nodiscard]] const std::map<std::string, TopicInfo>& first_found() const { return first_found_; }
  /// Returns whether the first discover() is over, so that anything found now has appeared later.
  [[nodiscard]] bool discovered() const { return discovered_; }
  /// Returns whether a topic that the command line names is not among topics().
  [[nodiscard]] bool named_topic_missing() const;
  /// Returns whether the command continues if the topic is deleted. That is so in two cases:
  /// - --retry is given, which waits for missing topics.
  /// - --follow is given, and only --include selects the topic.
  [[nodiscard]] bool survives_deletion(const std::string& topic) const;

  /// Looks up the named topics and those whose whole name matches --include. The pattern never
  /// selects an internal topic, spool-status, or a topic that the command writes. If the user has
  /// listed partitions with -p, new partitions of a known topic are ignored.
  ///
  /// Fails with Errc::kNotFound in two cases:
  /// - A named topic is missing, and there is no --retry.
  /// - The first call finds no topic at all for a command with --include but without --follow.
  ///
  /// If the broker is unreachable when topics are listed for --include, the first call fails. Later
  /// calls ignore that error, since the next call tries again. Pass true for `last` if there will
  /// be no next call, to get the error.
  [[nodiscard]] Result<void> discover(bool last = false);
  /// Polls the consumer, and calls discover() if topics have changed. It also calls discover()
  /// every kMissingRetryMs while a named topic is missing, or about once a second with --include
  /// and --follow.
  [[nodiscard]] Result<void> poll();
  /// Adds the consumer's descriptors and the time of the next check to `wait`.
  void prepare_wait(WaitSet& wait);

  /// Adds a topic as if discover() had found it, as when a group assigns an unknown partition.
  [[nodiscard]] Result<void> add(const TopicInfo& topic);
  /// Removes a deleted topic. A later poll() can find a new topic of that name.
  void forget(const std::string& topic);

 private:
  [[nodiscard]] Result<void> discover_topics(const std::vector<std::string>& names,
                                             bool may_be_missing);
  [[nodiscard]] Result<void> take_topic(const std::string& name, const Result<TopicInfo>& topic,
                                        bool may_be_missing);
  [[nodiscard]] Result<void> discover_matching(bool last);
  [[nodiscard]] bool awaits_topics() const;

  Consumer& consumer_;
  const ConsumeOptions& options_;
  const Found found_;
  std::map<std::string, TopicInfo> topics_;
  std::map<std::string, TopicInfo> first_found_;
  bool discovered_ = false;
  std::int64_t next_discovery_ms_ = 0;
};

}  // namespace spool
