#include "base/clock.h"

#include <chrono>

namespace spool {
namespace {

SimulatedTime* simulated_time = nullptr;

}  // namespace

void simulate_time(SimulatedTime* time) {
  simulated_time = time;
}

bool time_is_simulated() {
  return simulated_time != nullptr;
}

TimestampMs SystemClock::now() {
  using std::chrono::duration_cast, std::chrono::milliseconds, std::chrono::system_clock;
  if (simulated_time != nullptr) return simulated_time->now();
  return TimestampMs(duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count());
}

std::int64_t steady_ns() {
  using std::chrono::duration_cast, std::chrono::nanoseconds, std::chrono::steady_clock;
  if (simulated_time != nullptr) return simulated_time->steady_ns();
  return duration_cast<nanoseconds>(steady_clock::now().time_since_epoch()).count();
}

std::int64_t steady_ms() {
  return steady_ns() / 1'000'000;
}

int wait_for(std::span<pollfd> fds, int timeout_ms) {
  if (simulated_time != nullptr) return simulated_time->wait_for(fds, timeout_ms);
  return ::poll(fds.data(), fds.size(), timeout_ms);
}

}  // namespace spool
