#pragma once
/// The stages of the command of --pipe, and what their exit statuses mean.
///
/// bash runs the command without pipefail, which would change what it prints. If the command ends
/// in a pipeline, a line after it reports PIPESTATUS. The stages of a lone pipeline decide whether
/// the run has failed; in any other command, only the shell's status does.
///
/// sh, which runs the command of --exec, has no PIPESTATUS, so there each stage reports for itself.
///
/// Without pipefail, --exec warns the first time that an earlier stage of its last pipeline fails.
/// Status 1 is often an answer, as in `diff | wc -l`, so it is reported only if the command is a
/// single pipeline, has --to, and printed nothing.

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/programs/process.h"

namespace spool {

inline constexpr const char* kPipefailHint =
    "to stop at a failed stage, begin the command with 'set -e; set -o pipefail;', but head, or a "
    "grep without a match, then fails the run too";

struct ShellPipeline {
  struct Stage {
    std::string text;
    bool searches = false;  ///< it is a grep, whose status 1 means that nothing was found
    bool compares = false;  ///< it is a diff, whose status 1 means that something differs
    bool redirects =
        false;           ///< so status 1 may also be the shell's, for a file that it cannot open
    std::size_t at = 0;  ///< where `text` begins in the command
  };
  std::vector<Stage> stages;  ///< of the top-level pipeline that ends the command, if any
  bool is_lone = false;       ///< that pipeline is the whole command
  bool pipefail = false;      ///< is set for it
  /// Where the && or || before it is, if PIPESTATUS could also be that of an earlier pipeline.
  std::size_t condition_at = std::string::npos;
  bool has_unchecked_pipe = false;  ///< any other, without pipefail
  std::string first_program;  ///< without its folder; builtins such as `set` and `cd` do not count

  /// For a command whose syntax bash has accepted.
  [[nodiscard]] static ShellPipeline parse(std::string_view command);
  /// The command, extended to write the statuses of `stages` to that descriptor.
  [[nodiscard]] std::string reporting(std::string command, int fd) const;
  /// Of what it has written. Not one for each stage unless the pipeline ran.
  [[nodiscard]] std::vector<int> statuses_in(std::string_view report) const;
  /// The command for sh, in which each stage before the last writes a failure to that descriptor.
  /// Empty unless it ends in a pipeline of several stages, whose meaning that leaves alone.
  [[nodiscard]] std::string wrapping(std::string command, int fd) const;
  /// One for each stage, from what they have written and the status of the shell.
  [[nodiscard]] std::vector<int> wrapped_statuses_in(std::string_view report, int last) const;
  /// Where the shell's status counts, which `end` has: adds what the stages show beyond that.
  /// `reports_1`: status 1 of a stage is worth a warning too.
  void explain(std::span<const int> statuses, bool left_input, bool reports_1,
               CommandEnd& end) const;
  /// Sets the status, the stage and the advice of `end`. Requires one status for each stage. Among
  /// several failures, one of `preferred` counts, or else the first.
  void judge(std::span<const int> statuses, bool left_input, const std::set<int>& preferred,
             CommandEnd& end) const;
};

/// Whether one of the `set` commands at its start turns pipefail on.
[[nodiscard]] bool begins_with_pipefail(std::string_view command);

/// The first of the shell's own arguments that the command expands, such as "$1" or "$@"; empty if
/// there is none. Those of a function, and those that `set` has assigned, do not count.
[[nodiscard]] std::string expanded_shell_argument(std::string_view command);

}  // namespace spool
