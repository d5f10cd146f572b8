#pragma once
/// Time, chance and the network of a simulated cluster: one seed gives one run, always the same.

#include <cstdint>
#include <cstdio>
#include <functional>
#include <queue>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "replication/controller/image.h"

namespace spool::sim {

using cluster::NodeId;

/// What must never be was seen.
struct Broken {
  std::string what;
};

class World {
 public:
  World(std::uint64_t seed, bool trace) : random_(seed), trace_(trace) {}

  [[nodiscard]] std::int64_t now() const { return now_; }
  void after(std::int64_t ms, std::function<void()> call) {
    events_.push({now_ + ms, made_++, std::move(call)});
  }
  /// Runs what is due up to `until`.
  void run(std::int64_t until) {
    while (!events_.empty() && events_.top().at <= until) {
      // Nobody looks at it again before pop().
      Event event = std::move(const_cast<Event&>(events_.top()));
      events_.pop();
      now_ = event.at;
      ++ran_;
      event.call();
    }
    now_ = until;
  }
  [[nodiscard]] std::uint64_t ran() const { return ran_; }

  /// From `least` to `most`, both included.
  std::int64_t pick(std::int64_t least, std::int64_t most) {
    const auto span = static_cast<std::uint64_t>(most - least + 1);
    return least + static_cast<std::int64_t>(random_() % span);
  }
  bool chance(int percent) { return pick(1, 100) <= percent; }

  template <class... T>
  void trace(fmt::format_string<T...> text, T&&... values) {
    if (trace_) fmt::print("{:6} {}\n", now_, fmt::format(text, std::forward<T>(values)...));
  }
  template <class... T>
  void must(bool holds, fmt::format_string<T...> text, T&&... values) {
    if (!holds) throw Broken{fmt::format(text, std::forward<T>(values)...)};
  }

 private:
  struct Event {
    std::int64_t at;
    std::uint64_t order;
    std::function<void()> call;
    bool operator<(const Event& other) const {
      return std::pair(at, order) > std::pair(other.at, other.order);
    }
  };
  std::mt19937_64 random_;
  const bool trace_;
  std::int64_t now_ = 0;
  std::uint64_t made_ = 0;
  std::uint64_t ran_ = 0;
  std::priority_queue<Event> events_;
};

}  // namespace spool::sim
