#pragma once
/// Resolves the regex subscriptions of consumer groups.

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "broker/context.h"
#include "broker/group/group_events.h"

namespace spool::broker {

/// A result is kept until a topic changes or group.consumer.regex.refresh.interval.ms has passed.
/// Otherwise members with different ACLs would rebalance their group with every heartbeat.
/// Not thread-safe.
class RegexTopics {
 public:
  /// The topics that match and that the client may describe.
  [[nodiscard]] TopicNameSet resolve(const Context& context, const std::string& group,
                                     const std::string& regex, GroupTime now);
  /// Makes the next resolve() apply the current ACLs.
  void invalidate(const std::string& group, const std::string& regex) {
    resolved_.erase({group, regex});
  }

 private:
  std::map<std::pair<std::string, std::string>, TopicNameSet> resolved_;
  std::weak_ptr<const void> topics_;
  GroupTime cleared_{0};
};

}  // namespace spool::broker
