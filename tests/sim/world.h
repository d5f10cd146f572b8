#pragma once
/// Time and chance of a simulated cluster: one seed gives one run, always the same.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"

namespace spool::sim {

/// How often the schedules reached each situation. Holds no heap memory, so processes can share it.
class Coverage {
 public:
  /// `name` must be a literal.
  void count(std::string_view name);
  void print() const;

 private:
  std::array<std::pair<std::string_view, std::uint64_t>, 64> counts_{};
};

/// The clock and the source of getrandom() for the whole process, while it exists.
class World final : public SimulatedTime {
 public:
  World(std::uint64_t seed, bool trace, Coverage& coverage);
  ~World() override;

  [[nodiscard]] std::int64_t ms() const { return ms_; }
  TimestampMs now() override { return TimestampMs(1'700'000'000'000 + ms_); }
  std::int64_t steady_ns() override { return ms_ * 1'000'000; }
  int wait_for(std::span<pollfd> /*fds*/, int /*timeout_ms*/) override { return 0; }

  void after(std::int64_t delay_ms, std::function<void()> call, const void* owner = nullptr) {
    events_.emplace(ms_ + delay_ms, Event{owner, std::move(call)});
  }
  void cancel(const void* owner) {
    std::erase_if(events_, [owner](const auto& event) { return event.second.owner == owner; });
  }
  /// Runs the events that are due in that time, and `check` after each.
  void run_for(std::int64_t duration_ms, const std::function<void()>& check);

  [[nodiscard]] std::mt19937_64& random() { return random_; }
  /// From `least` to `most`, both included.
  std::int64_t pick(std::int64_t least, std::int64_t most) {
    const auto span = static_cast<std::uint64_t>(most - least + 1);
    return least + static_cast<std::int64_t>(random_() % span);
  }
  auto& pick(auto& choices) { return choices[random_() % std::size(choices)]; }
  bool chance(std::int64_t percent) { return pick(1, 100) <= percent; }

  void count(std::string_view name) { coverage_.count(name); }
  template <class... T>
  void trace(fmt::format_string<T...> text, T&&... values) {
    if (trace_) fmt::print("{:6} {}\n", ms_, fmt::format(text, std::forward<T>(values)...));
  }
  template <class... T>
  void must(bool holds, fmt::format_string<T...> text, T&&... values) {
    if (!holds) fail(fmt::format(text, std::forward<T>(values)...));
  }
  /// Ends the process with status 1: an exception could not pass through libraft.
  [[noreturn]] void fail(const std::string& what) const;

 private:
  struct Event {
    const void* owner;
    std::function<void()> call;
  };
  const std::uint64_t seed_;
  const bool trace_;
  Coverage& coverage_;
  std::mt19937_64 random_;
  std::int64_t ms_ = 1;
  std::multimap<std::int64_t, Event> events_;
};

}  // namespace spool::sim
