#pragma once
/// One schedule: a user who runs a job again and again under faults, follows spool's advice, and
/// runs it without faults in the end.

#include <cstdint>
#include <string>

namespace spool::sim {

struct Outcome {
  std::string job;     ///< such as "replay into a cluster"
  std::string ending;  ///< such as "exactly once"
  std::string broken;  ///< empty unless a promise was
  std::uint64_t digest = 0;
};

/// `folder` is a real one, for input files.
[[nodiscard]] Outcome run_schedule(std::uint64_t seed, bool trace, const std::string& folder);

}  // namespace spool::sim
