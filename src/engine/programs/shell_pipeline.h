#pragma once
/// Detects a failed stage in the user's shell pipelines, such as `a` in `--pipe 'a | b'`. A shell
/// reports only the last stage's status, and turning on pipefail would fail healthy commands. So
/// CommandLauncher rewrites the command to report its failed stages, and Command reads that report
/// after the run. Nothing here does I/O.
///
/// The checked pipelines are those of the command's final && list: `b | c` and `d | e` in
/// `a; b | c && d | e`. A failed stage ends that list, and fails the run. These are no failures:
/// - SIGPIPE in a stage that another one follows;
/// - status 1 of a grep or diff in such a stage, and with --pipe in the command's last stage too.
///
/// A command that turns on pipefail gets the shell's stricter verdict.

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/programs/process.h"

namespace spool {

inline constexpr const char* kPipefailHint =
    "to stop at a failed stage, begin the command with 'set -e; set -o pipefail;', but head, or a "
    "grep without a match, then fails the run too";

/// Describes the pipelines of a command's final && list.
struct ShellPipeline {
  struct Stage {
    std::string text;
    std::size_t at = 0;     ///< The position of `text` in the command.
    bool searches = false;  ///< It is a grep or rg, whose status 1 means that nothing was found.
    bool compares = false;  ///< It is a diff or cmp, whose status 1 means that something differs.
    // These are the two parts of `text`, if that is a simple command. `words` omits an `exec`.
    std::string words = {};
    std::string redirections = {};
    std::size_t number = 1;  ///< It counts from 1 in each pipeline.
    std::size_t of = 1;      ///< Its pipeline has so many stages.

    [[nodiscard]] bool ends_pipeline() const { return number == of; }
  };
  /// These are the stages of all those pipelines, in order; a simple command is one stage. A
  /// pipeline is left out if it runs in the background, is negated, or could not be parsed.
  std::vector<Stage> stages;
  bool is_lone = false;             ///< The command is one pipeline, and nothing else.
  bool ends_command = false;        ///< The last of `stages` is also the command's last.
  bool pipefail = false;            ///< The command turns pipefail on for those pipelines.
  bool has_unchecked_pipe = false;  ///< A pipe outside `stages` runs without pipefail.
  /// This is the name of the first program, without its folder. Builtins such as `set` and `cd` do
  /// not count.
  std::string first_program;

  /// --pipe runs in bash, and expects a filter. --exec runs in sh, and its last stage says whether
  /// the job has succeeded.
  enum class Option : std::uint8_t { kExec, kPipe };

  /// Analyses a command whose syntax the shell has accepted. It never fails.
  [[nodiscard]] static ShellPipeline parse(std::string_view command);
  /// Returns the command, rewritten so that each failed stage writes its index and its status to
  /// the file `fd`. The shell's own status covers the last stage of a pipeline.
  [[nodiscard]] std::string reporting(std::string command, Option option, int fd) const;
  /// Sets the status, the stage and the hints of `end` after a run. `report` is that file's text,
  /// and `shell_status` is the shell's. A failure whose status is in `preferred` takes priority,
  /// such as 127 for a missing program, which makes its neighbours fail too. Otherwise --exec has
  /// the shell's status if that is a failure, and --pipe has that of the first failed stage.
  void decide_status(std::string_view report, int shell_status, Option option,
                     const std::set<int>& preferred, CommandEnd& end) const;
};

/// Returns whether the `set` commands at the start of the command turn pipefail on.
[[nodiscard]] bool begins_with_pipefail(std::string_view command);

/// Returns the first of the shell's own arguments that the command expands, such as "$1" or "$@",
/// or an empty string. spool passes no arguments, so that is a likely mistake. The arguments of a
/// function, and those that `set` has assigned, do not count.
[[nodiscard]] std::string expanded_shell_argument(std::string_view command);

}  // namespace spool
