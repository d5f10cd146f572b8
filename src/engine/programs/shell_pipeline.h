#pragma once
/// Detects a failed stage in the user's shell pipeline, such as `a` in `--pipe 'a | b'`. A shell
/// reports only the last stage's status, and turning on pipefail would change what commands print.
/// So CommandLauncher rewrites the command to write a report of its stages' statuses, and Command
/// reads that report after the run. Nothing here does I/O.
///
/// A lone pipeline is one that is the whole command: `a | b`, but not `cd x; a | b`.
/// - --pipe runs in bash, and uses reporting() and statuses_in(). A failed stage of a lone pipeline
///   fails the run. In any other command, a failed stage of the last pipeline is only a warning.
/// - --exec runs in sh, and uses wrapping() and wrapped_statuses_in(). A failed stage is only a
///   warning. Status 1 is often harmless, as in `diff | wc -l`, so it normally gets no warning. It
///   gets one if a lone pipeline has printed nothing for the target topic.
///
/// SIGPIPE in a stage before the last does not count as a failure, nor does status 1 of a grep.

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

/// Describes a command's last top-level pipeline, such as `b | c` in `a; b | c`.
struct ShellPipeline {
  struct Stage {
    std::string text;
    bool searches = false;  ///< It is a grep or rg, whose status 1 means that nothing was found.
    bool compares = false;  ///< It is a diff or cmp, whose status 1 means that something differs.
    /// The stage has a file redirection, so status 1 may mean that the file could not be opened.
    bool redirects = false;
    std::size_t at = 0;  ///< The position of `text` in the command.
  };
  /// These are the stages of the last pipeline; a simple command is one stage. There are none if
  /// that pipeline runs in the background, is negated, or could not be parsed.
  std::vector<Stage> stages;
  bool is_lone = false;   ///< The last pipeline is the whole command.
  bool pipefail = false;  ///< The command turns pipefail on for the last pipeline.
  /// In `a | b && c | d`, the position of the && (or ||). reporting() needs it, because `c | d` may
  /// never run, and bash's PIPESTATUS then describes `a | b`. It is npos unless the last pipeline
  /// has both such a condition and an earlier pipe.
  std::size_t condition_at = std::string::npos;
  bool has_unchecked_pipe = false;  ///< A pipe outside `stages` runs without pipefail.
  /// This is the name of the first program, without its folder. Builtins such as `set` and `cd` do
  /// not count.
  std::string first_program;

  /// Analyses a command whose syntax the shell has accepted. It never fails.
  [[nodiscard]] static ShellPipeline parse(std::string_view command);
  /// For bash: extends the command to write PIPESTATUS, the statuses of `stages`, to the descriptor
  /// `fd`.
  [[nodiscard]] std::string reporting(std::string command, int fd) const;
  /// Parses the report of a command from reporting(). Returns one status for each stage if the
  /// pipeline ran. Otherwise the number of statuses may differ.
  [[nodiscard]] std::vector<int> statuses_in(std::string_view report) const;
  /// For sh, which has no PIPESTATUS: wraps each stage but the last, so that a failed stage writes
  /// its own status to `fd`. Returns an empty string if there are fewer than two stages, or if the
  /// rewrite could change the command's meaning.
  [[nodiscard]] std::string wrapping(std::string command, int fd) const;
  /// Parses the report of a command from wrapping(), and returns one status for each stage. The
  /// last stage gets `last`, the shell's status. A stage that reported nothing gets 0.
  [[nodiscard]] std::vector<int> wrapped_statuses_in(std::string_view report, int last) const;

  // After a run, call decide_status() for a lone pipeline of --pipe, and otherwise explain().
  // `statuses` is the parsed report, and `end` is the description of the run that they complete.
  // `left_input` says that the command has not read all its input. Status 1 of a first stage such
  // as `grep x >file` then counts as a failure, because the redirection may have failed.

  /// Adds hints to `end`, and describes there the first failed stage that the shell has hidden.
  /// `end.status` must hold the shell's status, and is not changed. `reports_1` says that a stage's
  /// status 1 is worth a warning too, and so belongs in `end.ignored_failure`.
  void explain(std::span<const int> statuses, bool left_input, bool reports_1,
               CommandEnd& end) const;
  /// Sets the status, the stage and the hints of `end` from the first failed stage. A failed stage
  /// whose status is in `preferred` takes priority, such as 127 for a missing program, which makes
  /// its neighbours fail too. If no stage has failed, the status is 0. Requires one status for each
  /// stage.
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
