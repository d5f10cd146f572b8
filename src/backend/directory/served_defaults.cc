#include "backend/served_defaults.h"

#include <utility>

#include "backend/directory/local_server.h"
#include "backend/directory/server_options.h"
#include "base/clock.h"
#include "client/broker_config_requests.h"

namespace spool {
namespace {

constexpr std::int64_t kServedDefaultsAgeMs = 1000;
/// A running job does not wait long for defaults that have most likely not changed.
constexpr std::int64_t kServedDefaultsPatienceMs = 1000;

}  // namespace

/// Keeps the last defaults if the broker does not answer. Writing reports that.
void ServedDefaults::refresh() {
  if (asked_ms_ && steady_ms() - *asked_ms_ < kServedDefaultsAgeMs) return;
  client::Connection::Options options = server_options();
  if (!defaults_.values().empty()) options.timeout_ms = kServedDefaultsPatienceMs;
  const auto ask = [&]() -> Result<std::optional<TopicConfig>> {
    TRY_ASSIGN(const auto broker, client::connect_local(env_.fs, env_.root, options));
    if (!broker) return TopicConfig();
    const auto call = [&](const auto& request, auto response) {
      return broker->call<decltype(response)>(request);
    };
    // Local commands are exempt from the broker's built-in limits.
    return ask_new_topic_defaults(call, /*with_built_in=*/false);
  };
  if (auto now = ask().value_or(std::nullopt); now && *now != defaults_) {
    defaults_ = std::move(*now);
    has_changed_ = true;
  }
  asked_ms_ = steady_ms();
}

Result<TopicInfo> ServedDefaults::merged(Result<TopicInfo> topic) {
  if (!topic) return topic;
  refresh();
  topic->config.inherit(defaults_);
  return topic;
}

bool ServedDefaults::changed() {
  refresh();
  return std::exchange(has_changed_, false);
}

}  // namespace spool
