#pragma once
/// A simulated program for --exec: its habits, and what it makes of its input.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/context.h"
#include "engine/child_processes/process.h"
#include "world.h"

namespace spool::sim {

inline const std::string kDeadTopic = "dead";

struct Habits {
  bool piped = false;
  bool tagged = false;
  bool reorders = false;  ///< works on all that it has read at once
  bool greets = false;
  int slowest_ms = 0;
  int buffered_lines = 0;
  int retires_after = 0;  ///< records; 0 for never
  int accident_percent = 0;
  std::int64_t outage_until_ms = 0;

  [[nodiscard]] static Habits draw(World& world);
  /// Without those that only --stream allows, or only its tags.
  [[nodiscard]] Habits fit_for(bool stream, bool tags) const;
  /// --exec or --pipe, and what lets spool outlast these habits.
  [[nodiscard]] std::vector<std::string> options(bool dead_letters) const;
};

/// Of one run.
struct Logic {
  /// nullopt for a bad record.
  std::function<std::optional<std::string>(const std::string& line)> answer;
  /// At the end of the input; returns the exit status.
  std::function<int(std::string& output)> finish = {};
};

/// Borrows `world` and `habits`.
[[nodiscard]] std::unique_ptr<Process> make_worker(World& world, const Habits& habits,
                                                   std::function<Logic(const JobVariables&)> logic);

/// Runs produce, consume or replay on the simulated disk, and returns its status.
[[nodiscard]] int run_spool(World& world, const std::string& name,
                            const std::vector<std::string>& words,
                            const std::function<void(EngineContext&)>& prepare);

}  // namespace spool::sim
