#include "engine/sources/topics/compacted_topics.h"

#include <map>

#include "backend/consumer.h"
#include "backend/deletion/broker_defaults.h"
#include "backend/served_defaults.h"
#include "base/clock.h"

namespace spool {
namespace {

constexpr std::int64_t kCompactionAnswerMs = 60'000;

struct CompactionAnswer {
  bool is_compacted = false;
  std::int64_t expires_ms = INT64_MIN;
};

bool is_compacted_now(Backend& backend, const std::string& name) {
  const auto consumer = backend.consumer({});
  const auto topic = consumer ? (*consumer)->find_topic(name) : fail(consumer.error());
  if (!topic) return true;
  // In a directory, may_be_compacted() is also true for a topic that was once compacted.
  if (const Store* const store = backend.store(); store != nullptr && topic->config_known)
    return ServedDefaults(store->env()).merged(*topic)->config.compacts();
  return may_be_compacted(backend, *topic);
}

}  // namespace

IsCompacted compacted_topics_of(Backend& backend) {
  return [&backend,
          answers = std::map<std::string, CompactionAnswer>()](const std::string& topic) mutable {
    CompactionAnswer& answer = answers[topic];
    if (const std::int64_t now = steady_ms(); now >= answer.expires_ms)
      answer = {is_compacted_now(backend, topic), now + kCompactionAnswerMs};
    return answer.is_compacted;
  };
}

}  // namespace spool
