#include "world.h"

#include <algorithm>
#include <unistd.h>

#include "base/check.h"

namespace spool::sim {

namespace {

World* current_world = nullptr;

}  // namespace

/// Election timeouts and IDs must follow the seed too.
extern "C" ssize_t __wrap_getrandom(void* out, std::size_t size, unsigned /*flags*/) {
  CHECK(current_world != nullptr);
  std::generate_n(static_cast<char*>(out), size,
                  [] { return static_cast<char>(current_world->random()()); });
  return static_cast<ssize_t>(size);
}

void Coverage::count(std::string_view name) {
  const auto row = std::ranges::find_if(
      counts_, [name](const auto& known) { return known.first.empty() || known.first == name; });
  CHECK(row != counts_.end());
  *row = {name, row->second + 1};
}

void Coverage::print() const {
  for (const auto& [name, times] : std::map(counts_.begin(), counts_.end()))
    if (times > 0) fmt::print("{:9} {}\n", times, name);
}

World::World(std::uint64_t seed, bool trace, Coverage& coverage)
    : seed_(seed), trace_(trace), coverage_(coverage), random_(seed) {
  simulate_time(current_world = this);
}

World::~World() {
  simulate_time(current_world = nullptr);
}

void World::run_for(std::int64_t duration_ms, const std::function<void()>& check) {
  const std::int64_t until = ms_ + duration_ms;
  while (!events_.empty() && events_.begin()->first <= until) {
    ms_ = events_.begin()->first;
    events_.extract(events_.begin()).mapped().call();
    check();
  }
  ms_ = until;
}

void World::fail(const std::string& what) const {
  fmt::print("seed {} at {} ms: {}\n", seed_, ms_, what);
  ::_exit(1);
}

}  // namespace spool::sim
