#include "engine/sources/topics/topic_finder.h"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "backend/target_pattern.h"
#include "engine/sources/topics/read_range.h"
#include "format/pattern.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

constexpr int kListTopicsMs = 1000;

}  // namespace

bool TopicFinder::survives_deletion(const std::string& topic) const {
  return options_.retry || (options_.follow && std::ranges::count(options_.topics, topic) == 0);
}

bool TopicFinder::named_topic_missing() const {
  return !std::ranges::all_of(options_.topics, [&](const auto& t) { return topics_.contains(t); });
}

bool TopicFinder::awaits_topics() const {
  return named_topic_missing() || (options_.include && options_.follow);
}

Result<void> TopicFinder::discover(bool last) {
  next_discovery_ms_ = steady_ms() + kMissingRetryMs;
  TRY(discover_topics(options_.topics, options_.retry));
  if (options_.include) TRY(discover_matching(last));
  discovered_ = true;
  return {};
}

Result<void> TopicFinder::discover_topics(const std::vector<std::string>& names,
                                          bool may_be_missing) {
  std::vector<std::string> wanted;
  std::ranges::copy_if(names, std::back_inserter(wanted), [this](const std::string& name) {
    return !options_.partitions || !topics_.contains(name);
  });
  std::set<std::string> asked(wanted.begin(), wanted.end());
  if (!discovered_ && !wanted.empty() && options_.group.name && options_.group.to)
    asked.insert_range(options_.group.written() |
                       std::views::filter(std::not_fn(is_target_pattern)));
  auto found = consumer_.find_topics({asked.begin(), asked.end()});
  for (const std::string& name : wanted) {
    const auto topic = found.contains(name) ? found.at(name) : consumer_.find_topic(name);
    TRY(take_topic(name, topic, may_be_missing));
    if (topic) found.emplace(name, *topic);
  }
  // After a wait for an input, they would be outdated.
  if (!discovered_ && !options_.retry) first_found_.merge(found);
  return {};
}

Result<void> TopicFinder::take_topic(const std::string& name, const Result<TopicInfo>& topic,
                                     bool may_be_missing) {
  const auto known = topics_.find(name);
  if (known != topics_.end()) {
    // Reading reports a topic that was deleted or cannot be reached.
    if (!topic) return {};
    const bool recreated = topic->id && known->second.id && topic->id != known->second.id;
    const bool has_grown = topic->partitions.size() > known->second.partitions.size();
    if (recreated || !has_grown) return {};
  } else if (!topic) {
    if (topic.error().code != Errc::kNotFound || !may_be_missing) return fail(topic.error());
    if (const auto hint = retries_hint(options_, name); !hint.empty() && !discovered_)
      consumer_.options.reporter.warning(fmt::format("waiting for a topic named '{}'", name),
                                         {hint});
    return {};
  }
  return add(*topic);
}

Result<void> TopicFinder::discover_matching(bool last) {
  TRY_ASSIGN(const Regex pattern, Regex::compile_whole(*options_.include, "--include"));
  const auto all = consumer_.list_topics();
  // Listing is costly on a large cluster, so each topic adds a millisecond to the interval.
  next_discovery_ms_ = steady_ms() + kListTopicsMs + (all ? std::ssize(*all) : 0);
  if (!all && discovered_ && !last && all.error().code == Errc::kUnreachable) return {};
  TRY(all);
  // The command would read its own output for ever.
  const std::set<std::string> written = options_.group.written();
  std::vector<std::string> changed;
  for (const TopicInfo& topic : *all) {
    const bool skipped = is_internal_topic(topic.name) || topic.name == kStatusTopic;
    if (any_target_covers(written, topic.name) || skipped || !pattern.matches(topic.name)) continue;
    const auto known = topics_.find(topic.name);
    if (known == topics_.end() || topic.partitions.size() > known->second.partitions.size())
      changed.push_back(topic.name);
  }
  TRY(discover_topics(changed, true));
  if (discovered_ || !topics_.empty()) return {};
  const std::string none = fmt::format(
      "no topic matches '{}'{}", *options_.include,
      options_.partitions ? " and has a partition that -p names" : " (the whole name must match)");
  if (!options_.follow) return fail(Errc::kNotFound, none);
  consumer_.options.reporter.event(none + "; waiting for one");
  return {};
}

Result<void> TopicFinder::add(const TopicInfo& topic) {
  TRY_ASSIGN(const auto chosen, choose_partitions(topic, options_));
  if (chosen.empty() && options_.include) return {};
  topics_[topic.name] = topic;
  return found_(topic, chosen);
}

void TopicFinder::forget(const std::string& topic) {
  topics_.erase(topic);
  next_discovery_ms_ = 0;
}

Result<void> TopicFinder::poll() {
  TRY_ASSIGN(const bool changed, consumer_.poll());
  if (changed || (steady_ms() >= next_discovery_ms_ && awaits_topics())) return discover();
  return {};
}

void TopicFinder::prepare_wait(WaitSet& wait) {
  consumer_.prepare_wait(wait);
  if (awaits_topics()) wait.at_most(kMissingRetryMs);
}

}  // namespace spool
