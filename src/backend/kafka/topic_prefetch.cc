#include "backend/kafka/topic_prefetch.h"

#include "backend/key_sample.h"
#include "base/clock.h"
#include "client/cluster/raw_topic.h"

namespace spool {
namespace {

/// Look-ups that are closer than this share their requests, and the answers count for so long. It
/// is longer than a shared key sample can take.
constexpr std::int64_t kPrefetchMs = 2 * kKeySampleMs;
/// A sample reads records, so a run that writes to a few of many topics samples only those.
constexpr int kSamplesAloneMax = 4;

bool is_recent(std::optional<std::int64_t> ms) {
  return ms && steady_ms() - *ms < kPrefetchMs;
}

}  // namespace

/// A failed request leaves nothing here, and the look-up of each topic then reports the error.
void TopicPrefetch::fill(remote::Session& session) {
  kafka::MetadataRequest all_topics;
  all_topics.topics.reset();
  all_topics.allow_auto_topic_creation = false;
  filled_ms_ = steady_ms();
  const auto listed = session.call_any<kafka::MetadataResponse>(all_topics);
  if (!listed) return;
  std::vector<std::string> names;
  for (const auto& topic : listed->topics)
    if (std::string name(topic.name.value_or("")); may_open_(name) && !session.has_topic(name))
      names.push_back(std::move(name));
  if (names.empty()) return;
  auto configs = remote::topic_configs(session, names, /*defaults=*/true);
  if (!configs) return;
  const std::vector<std::string> led = session.find_topics(names);
  const std::set<std::string> known(led.begin(), led.end());
  for (std::size_t i = 0; i < names.size(); ++i)
    if (const std::string& name = names[i]; known.contains(name))
      found_.emplace(name, Found{topic_info(name, session.topic(name)), std::move((*configs)[i])});
}

/// The session forgets the unused topics too, or it would take a later change for an accident.
void TopicPrefetch::drop(remote::Session& session) {
  for (const auto& [name, found] : found_)
    session.forget(name);
  found_.clear();
  crc32_.clear();
  samples_ = 0;
  filled_ms_.reset();
}

std::optional<TopicPrefetch::Found> TopicPrefetch::take(remote::Session& session,
                                                        const std::string& name) {
  if (!may_open_ || !may_open_(name) || !asked_.insert(name).second) return std::nullopt;
  if (!is_recent(filled_ms_)) drop(session);
  if (!filled_ms_ && is_recent(last_asked_ms_)) fill(session);
  last_asked_ms_ = steady_ms();
  auto entry = found_.extract(name);
  return entry ? std::optional(std::move(entry.mapped())) : std::nullopt;
}

bool TopicPrefetch::has_crc32_keys(const TopicInfo& topic) {
  if (is_recent(filled_ms_)) {
    if (samples_++ == kSamplesAloneMax) {
      std::vector<TopicInfo> topics{topic};
      for (const auto& [name, found] : found_)
        if (found.topic.partitions.size() > 1) topics.push_back(found.topic);
      crc32_ = sample_topics(*backend_.best_effort(kKeySampleMs), topics);
    }
    if (const auto verdict = crc32_.find(topic.name); verdict != crc32_.end())
      return verdict->second;
  }
  return spool::has_crc32_keys(*backend_.best_effort(kKeySampleMs), topic);
}

}  // namespace spool
