#include "broker/group/regex_topics.h"

#include <cstddef>

#include "broker/name_pattern.h"
#include "broker/security/access.h"

namespace spool::broker {

TopicNameSet RegexTopics::resolve(const Context& context, const std::string& group,
                                  const std::string& regex, GroupTime now) {
  constexpr std::size_t kResolvedMax = 4096;
  Broker& broker = context.broker;
  const GroupTime interval(broker.settings().number("group.consumer.regex.refresh.interval.ms"));
  const auto topics = broker.topics().moment();
  if (topics != topics_.lock() || now - cleared_ >= interval || resolved_.size() > kResolvedMax) {
    resolved_.clear();
    topics_ = topics;
    cleared_ = now;
  }
  const auto [entry, is_new] = resolved_.try_emplace({group, regex});
  if (!is_new) return entry->second;
  if (const auto matches = compile_name_pattern(regex))
    for (const TopicPtr& topic : broker.topics().all()) {
      const std::string& name = topic->info.name;
      if ((*matches)(name) && has_right(context, right::kDescribeTopic, name))
        entry->second.insert(name);
    }
  return entry->second;
}

}  // namespace spool::broker
