#pragma once
/// The stages of the command of --pipe, and what their exit statuses mean.
///
/// bash runs the command unchanged: pipefail would change what it prints. If the command is one
/// pipeline, a line after it reports PIPESTATUS, and each stage is checked afterwards.

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "pipeline/process.h"

namespace spool {

struct ShellPipeline {
  struct Stage {
    std::string text;
    bool searches = false;  ///< it is a grep, whose status 1 means that nothing was found
    bool redirects =
        false;  ///< so status 1 may also be the shell's, for a file that it cannot open
  };
  std::vector<Stage> stages;  ///< empty unless the command is one pipeline
  bool has_pipe = false;      ///< anywhere outside quotes and substitutions, without pipefail
  std::string first_program;  ///< without its folder; builtins such as `set` and `cd` do not count

  /// For a command whose syntax bash has accepted.
  [[nodiscard]] static ShellPipeline parse(std::string_view command);
  [[nodiscard]] bool has_unchecked_stages() const { return has_pipe && stages.size() < 2; }
  /// Sets the status, the stage and the advice of `end`. Requires one status for each stage. Among
  /// several failures, one of `preferred` counts, or else the first.
  void judge(std::span<const int> statuses, bool left_input, const std::set<int>& preferred,
             CommandEnd& end) const;
};

/// The first of the shell's own arguments that the command expands, such as "$1" or "$@"; empty if
/// there is none. Those of a function, and those that `set` has assigned, do not count.
[[nodiscard]] std::string expanded_shell_argument(std::string_view command);

}  // namespace spool
