#pragma once
/// Starts the command of --exec or --pipe in bash, as it was typed, and decides whether a run has
/// failed. bash reports only the last status. So prelude.sh runs first, and its traps write every
/// failure that the command does not test to a report, which Command reads after the run.

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/child_processes/process.h"

namespace spool {

/// This hint can lose records, so it comes after all others.
inline constexpr std::string_view kAllowStageHint =
    "only if that stage has done its work, allow its status as in '{ a || true; } | b'; that loses "
    "records after a crash of the stage";

class ShellCommand {
 public:
  /// `is_filter` is true for --pipe. The prelude writes its report to the descriptor `report_fd`.
  ShellCommand(std::string text, bool is_filter, int report_fd);

  /// Returns false for an --exec that is one simple command, whose status says all. It runs without
  /// the prelude, which is faster.
  [[nodiscard]] bool reports() const { return !prelude_.empty(); }
  /// Returns the arguments that start bash. `setup` is shell code that runs before the rest.
  [[nodiscard]] std::vector<std::string> words(std::string_view setup) const;
  /// Sets the status, the stage and the hints of `end` from a run's report and the exit status of
  /// bash. The first failure counts, unless another has a `preferred` status, such as 127 for a
  /// missing program, which makes its neighbours fail too.
  void decide_status(std::string_view report, int shell_status, const std::set<int>& preferred,
                     CommandEnd& end) const;

 private:
  std::string text_;
  std::string prelude_;  ///< It begins with the settings, and is empty unless reports().
};

/// Returns whether bash is in PATH.
[[nodiscard]] bool has_bash();
/// Returns the text of prelude.sh. The build generates this function.
[[nodiscard]] std::string_view shell_prelude();

}  // namespace spool
