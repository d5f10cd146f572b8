#pragma once
/// Notices when a stage of the user's shell pipeline fails, as `a` may in `--pipe 'a | b'`. A shell
/// reports only the last stage's status, and turning on pipefail would change what commands print.
/// So CommandLauncher parses the command and rewrites it to report each stage's status, and Command
/// interprets that report. Nothing here does I/O.
///
/// --pipe runs in bash, where an added line reports PIPESTATUS. If the command is a lone pipeline,
/// with nothing before it, a failed stage fails the run. In any other command only the shell's
/// status counts, and a failed stage of the last pipeline is a warning.
///
/// --exec runs in sh, which has no PIPESTATUS, so each stage reports for itself. A failed stage is
/// only a warning there. Status 1 is often an answer, as in `diff | wc -l`, so --exec reports it
/// only if the command is a lone pipeline, stores its results, and printed nothing.
///
/// Two statuses are no failure: SIGPIPE in a stage before the last, and status 1 of a grep.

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

/// Describes a command, and above all the top-level pipeline that ends it.
struct ShellPipeline {
  struct Stage {
    std::string text;
    bool searches = false;  ///< It is a grep or rg, whose status 1 means that nothing was found.
    bool compares = false;  ///< It is a diff or cmp, whose status 1 means that something differs.
    /// It redirects to or from a file, so status 1 may mean that the shell could not open that.
    bool redirects = false;
    std::size_t at = 0;  ///< `text` begins there in the command.
  };
  /// These are the stages of the last pipeline; a simple command is one stage. There are none if
  /// that pipeline runs in the background, is negated, or could not be parsed.
  std::vector<Stage> stages;
  bool is_lone = false;   ///< That pipeline is the whole command.
  bool pipefail = false;  ///< The command has set pipefail for it.
  /// This is the position of the && or || before that pipeline, or npos. It is set only if the
  /// pipeline might not run, and leave the PIPESTATUS of an earlier one.
  std::size_t condition_at = std::string::npos;
  bool has_unchecked_pipe = false;  ///< The command has another pipe, without pipefail.
  /// This is the name of the first program, without its folder. Builtins such as `set` and `cd` do
  /// not count.
  std::string first_program;

  /// Analyses a command whose syntax the shell has accepted. It never fails.
  [[nodiscard]] static ShellPipeline parse(std::string_view command);
  /// Returns the command for bash, extended to write the statuses of `stages` to the descriptor
  /// `fd`.
  [[nodiscard]] std::string reporting(std::string command, int fd) const;
  /// Parses what that command has written. Unless the pipeline ran, the result may not have one
  /// status for each stage.
  [[nodiscard]] std::vector<int> statuses_in(std::string_view report) const;
  /// Returns the command for sh, in which each stage before the last writes its failure to `fd`.
  /// Returns an empty string if there are fewer than two stages, or if the rewrite could change the
  /// command's meaning.
  [[nodiscard]] std::string wrapping(std::string command, int fd) const;
  /// Parses what that command has written, and returns one status for each stage. `last` is the
  /// shell's status, and a stage that reported nothing gets 0.
  [[nodiscard]] std::vector<int> wrapped_statuses_in(std::string_view report, int last) const;
  // In the next two, `left_input` says that the command has not read all its input. A first stage
  // that redirects may then never have run, so its status 1 is not excused.
  /// Explains a run whose status is the shell's, which `end` has already. Adds the hints, and the
  /// first failed stage that this status hides. Status 1 of such a stage is worth a warning only
  /// with `reports_1`.
  void explain(std::span<const int> statuses, bool left_input, bool reports_1,
               CommandEnd& end) const;
  /// Decides how a lone pipeline of --pipe ended. Requires one status for each stage. Sets the
  /// status, the stage and the hints of `end`. Among several failed stages, the first whose status
  /// is in `preferred` counts, or else the first. Without a failed stage, the status is 0.
  void decide_status(std::span<const int> statuses, bool left_input, const std::set<int>& preferred,
                     CommandEnd& end) const;
};

/// Returns whether the `set` commands at the start of the command turn pipefail on.
[[nodiscard]] bool begins_with_pipefail(std::string_view command);

/// Returns the first of the shell's own arguments that the command expands, such as "$1" or "$@",
/// or an empty string. spool passes no arguments, so that is a likely mistake. The arguments of a
/// function, and those that `set` has assigned, do not count.
[[nodiscard]] std::string expanded_shell_argument(std::string_view command);

}  // namespace spool
