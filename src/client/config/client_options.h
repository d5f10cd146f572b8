#pragma once
/// The options and types that the native client and librdkafka's wrapper share.

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/job_pulse.h"
#include "base/long_wait.h"
#include "base/place_name.h"
#include "base/reporter.h"
#include "client/config/settings.h"
#include "client/transport.h"

namespace spool::remote {

struct ClientOptions {
  Settings settings;
  Properties presets;                    ///< count where the settings say nothing
  std::vector<Override> overrides = {};  ///< see resolve()
  Reporter reporter = {};                ///< with `log` also for what librdkafka has to say
  bool log = false;
  /// True ends a wait with Errc::kCancelled.
  std::function<bool()> give_up = {};
  std::int64_t reach_ms = 10'000;  ///< so long a cluster is tried that says neither yes nor no
  void* owner = nullptr;           ///< whose callbacks `configure` sets
  /// Replaces `reporter` for outages, for a caller that outlasts them by starting over. Any thread.
  std::function<void(const std::string&)> on_outage = {};
  /// How long the native client retries a write; by default librdkafka's message.timeout.ms.
  std::int64_t write_patience_ms = 300'000;
  client::Transport* transport = nullptr;  ///< instead of sockets; librdkafka cannot use it

  [[nodiscard]] PlaceName place() const { return PlaceName::of_cluster(settings.servers); }
  [[nodiscard]] Error missing_topic(const std::string& name) const {
    return place().lacks("topic", name);
  }
  void tell_outage(const std::string& text) const {
    on_outage ? on_outage(text) : reporter.event(text);
  }
};

/// Reports an outage when it begins, and once more if it lasts. Assign a new one when it ends.
class Outage {
 public:
  void note_failure(const ClientOptions& options, const std::string& text) {
    job_pulse::on_retry(job_pulse::Retry::kConnection, text);
    if (!has_begun()) {
      since_ms_ = steady_ms();
      options.tell_outage(text);
    } else if (steady_ms() - since_ms_ >= kStalledMs && !std::exchange(warned_, true)) {
      options.reporter.warning(stalled_text(text));
    }
  }
  [[nodiscard]] bool has_begun() const { return since_ms_ >= 0; }

 private:
  std::int64_t since_ms_ = -1;
  bool warned_ = false;
};

struct Node {
  std::int32_t id = -1;
  std::string host;
  int port = 0;
};

/// A time that list_offsets() looks for, or one of these.
inline constexpr std::int64_t kAtStart = -2, kAtEnd = -1;

}  // namespace spool::remote
