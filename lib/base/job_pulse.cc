#include "base/job_pulse.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <utility>

#include "base/clock.h"
#include "base/long_wait.h"

namespace spool::job_pulse {
namespace {

struct RetrySeries {
  std::int64_t since_ms = 0;
  /// The start of the next attempt. An attempt that takes long may be succeeding, so it adds
  /// nothing to the series unless it fails.
  std::int64_t until_ms = 0;
  std::string cause = {};
};

struct Pulse {
  std::map<Retry, RetrySeries> series;
  Reading facts;
};

std::atomic<bool> pulse_is_watched{false};
std::mutex pulse_mutex;

Pulse& the_pulse() {
  static auto* const instance = new Pulse;  // threads may outlive main()
  return *instance;
}

void change_pulse(const auto& change) {
  if (!is_watched()) return;
  const std::lock_guard guard(pulse_mutex);
  change(the_pulse());
}

}  // namespace

void on_retry(Retry kind, std::string_view why, std::int64_t pause_ms) {
  change_pulse([&](Pulse& pulse) {
    const std::int64_t now_ms = steady_ms();
    RetrySeries& series = pulse.series.try_emplace(kind, RetrySeries{now_ms}).first->second;
    series.until_ms =
        kind == Retry::kRestart ? INT64_MAX : std::max(series.until_ms, now_ms + pause_ms);
    series.cause = why;
  });
}

void on_restarts_over() {
  change_pulse([](Pulse& pulse) { pulse.series.erase(Retry::kRestart); });
}

void on_caught_up() {
  change_pulse([](Pulse& pulse) {
    pulse.facts.has_caught_up = true;
    pulse.series.erase(Retry::kProgram);
  });
}

void set_refused_file(std::optional<std::string> path) {
  change_pulse([&](Pulse& pulse) { pulse.facts.refused_file = std::move(path); });
}

void on_idle_timeout() {
  change_pulse([](Pulse& pulse) { pulse.facts.idle_timeout = true; });
}

void on_error(std::string_view text) {
  change_pulse([&](Pulse& pulse) {
    if (pulse.facts.error.empty()) pulse.facts.error = text;
  });
}

void watch() {
  pulse_is_watched = true;
  change_pulse([](Pulse& pulse) { pulse = {}; });
}

bool is_watched() {
  return pulse_is_watched.load(std::memory_order_relaxed);
}

Reading read(bool progress, std::int64_t now_ms) {
  const std::lock_guard guard(pulse_mutex);
  Pulse& pulse = the_pulse();
  std::erase_if(pulse.series, [&](const auto& entry) {
    const std::int64_t quiet_ms = now_ms - entry.second.until_ms;
    return (progress && quiet_ms >= 0) ||
           (entry.first == Retry::kConnection && quiet_ms > kStalledMs);
  });
  Reading out = pulse.facts;
  pulse.facts.error.clear();
  out.restarting = pulse.series.contains(Retry::kRestart);
  for (auto& [kind, series] : pulse.series) {
    // The progress was of other records, and this one still waits.
    if (progress && kind != Retry::kRestart) series.since_ms = now_ms;
    const std::int64_t ms =
        std::max<std::int64_t>(std::min(now_ms, series.until_ms) - series.since_ms, 0);
    if (ms <= out.retrying_ms) continue;
    out.retrying_ms = ms;
    out.retry_cause = series.cause;
  }
  return out;
}

}  // namespace spool::job_pulse
