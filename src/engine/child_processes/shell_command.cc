#include "engine/child_processes/shell_command.h"

#include <algorithm>
#include <csignal>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/shell_words.h"
#include "base/text_file.h"
#include "engine/child_processes/command_text.h"
#include "format/values.h"
#include "runtime/child.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr int kBrokenPipeStatus = status::kSignal + SIGPIPE;
/// This is spool's own last command before the user's, and removes the prelude from the arguments.
constexpr std::string_view kShiftCommand = "shift";

/// A line of the report, which prelude.sh describes.
struct ReportedFailure {
  std::string_view statuses;
  std::string_view step;  ///< It is empty unless the failure was pending.
  std::string_view statement;
};

/// A failed stage in the report. A statement without a pipe is stage 1 of 1.
struct FailedStage {
  int status = 0;
  std::size_t number = 1;
  std::size_t of = 1;
  std::string_view statement;
};

/// Returns the failures of a report that no later line pardons.
std::vector<ReportedFailure> unpardoned_failures(std::string_view report) {
  std::vector<ReportedFailure> out;
  while (!report.empty()) {
    std::string_view line = take_field(report, '\n');
    std::string_view step = take_field(line, ':');
    const std::string_view statuses = take_field(step, '@');
    if (statuses.empty() && !step.empty()) {
      std::erase_if(out, [&](const ReportedFailure& f) { return f.step.starts_with(step); });
    } else {
      out.push_back({statuses, step, line});
    }
  }
  return out;
}

std::vector<FailedStage> failed_stages_in(const std::vector<ReportedFailure>& failures) {
  std::vector<FailedStage> out;
  for (const ReportedFailure& failure : failures) {
    const auto statuses = split(failure.statuses, ' ');
    for (std::size_t i = 0; i < statuses.size(); ++i)
      if (int code = 0; number(statuses[i], code) && code != 0)
        out.push_back({code, i + 1, statuses.size(), failure.statement});
  }
  // SIGPIPE is the reason for a report only if nothing else is, as with pipefail.
  const auto is_sigpipe = [](const FailedStage& s) { return s.status == kBrokenPipeStatus; };
  if (!std::ranges::all_of(out, is_sigpipe)) std::erase_if(out, is_sigpipe);
  return out;
}

/// Returns whether the text has a $? that no backslash escapes.
bool reads_shell_status(std::string_view text) {
  for (std::size_t at = 0; (at = text.find('$', at)) != std::string_view::npos; ++at) {
    const bool is_status = text.substr(at).starts_with("$?") || text.substr(at).starts_with("${?}");
    if (is_status && !text.substr(0, at).ends_with('\\')) return true;
  }
  return false;
}

/// After an error in an expansion such as $((08)), bash runs no trap and goes on with the next
/// line, unless braces join the lines. Braces would defer the effect of shopt on the syntax, and a
/// here-document without an end would swallow the closing one.
bool needs_braces(std::string_view text) {
  const auto has = [&](std::string_view part) { return text.find(part) != std::string_view::npos; };
  return has("\n") && !has("shopt") && !has("<<");
}

}  // namespace

ShellCommand::ShellCommand(std::string text, bool is_filter, int report_fd)
    : text_(std::move(text)) {
  if (!is_filter && text_.find_first_of("|&;(`\n") == std::string::npos) return;
  const auto excused = excused_last_stages(text_);
  prelude_ = fmt::format(
      "spool_report_fd={} spool_is_filter={:d} spool_reads_status={:d} spool_searches='{}' "
      "spool_wrapped='{}' spool_excused={}\n{}",
      report_fd, is_filter, reads_shell_status(text_), kSearchPrograms,
      fmt::join(search_words(text_), " "),
      excused.empty() ? "" : shell_word(fmt::format("|{}|", fmt::join(excused, "|"))),
      shell_prelude());
}

/// The prelude is an argument, so that the line numbers in bash's errors are those of the command.
std::vector<std::string> ShellCommand::words(std::string_view setup) const {
  if (!reports()) return {"bash", "--norc", "-c", fmt::format("{}{}", setup, text_)};
  std::string body = fmt::format("{}; {}", kShiftCommand, text_);
  if (needs_braces(text_)) body = "{ " + body + "\n\n}";
  return {"bash", "--norc", "-c", fmt::format("{}eval \"$1\"; {}", setup, body), "bash", prelude_};
}

void ShellCommand::decide_status(std::string_view report, int shell_status,
                                 const std::set<int>& preferred, CommandEnd& end) const {
  const std::vector<ReportedFailure> reported = unpardoned_failures(report);
  const std::vector<FailedStage> failures = failed_stages_in(reported);
  if (failures.empty()) {
    end.status = shell_status == 0 && !reported.empty() ? status::kFailure : shell_status;
    const std::string_view last = std::string_view(text_).substr(text_.find_last_of("|&;\n") + 1);
    end.found_no_match = end.status == 1 && runs_search(last);
    if (end.found_no_match)
      end.hints.emplace_back(
          "if no match or a difference is no failure, write that stage as '{ grep ...; true; }'");
    return;
  }
  auto chosen =
      std::ranges::find_if(failures, [&](const auto& f) { return preferred.contains(f.status); });
  if (chosen == failures.end()) chosen = failures.begin();
  // Unless a check has stopped the command, its own trap may choose the status, as by `exit 75`.
  const bool is_own_status =
      shell_status != 0 && !preferred.contains(chosen->status) &&
      std::ranges::none_of(reported, [](const auto& f) { return f.step.empty(); });
  end.status = is_own_status ? shell_status : chosen->status;
  // A failure within a stage is reported first, and then again by the shell of its pipeline.
  const auto stage = std::ranges::find_if(
      failures, [&](const auto& f) { return f.status == end.status && f.of > 1; });
  if (stage != failures.end()) end.stage = fmt::format("stage {} of {}", stage->number, stage->of);
  // The command may have secrets. A hint is shown, but never stored in spool-status.
  const std::string_view statement = chosen->statement == kShiftCommand ? "" : chosen->statement;
  if (!statement.empty())
    end.hints.push_back(fmt::format("the command was stopped at: {}", statement));
  if (std::ranges::any_of(failures, [](const auto& f) { return f.number < f.of; })) {
    end.hints.emplace_back(kAllowStageHint);
  } else if (!is_final_statement(text_, statement)) {
    end.hints.emplace_back("only if that failure is harmless, allow it as in 'a || true'");
  }
}

bool has_bash() {
  const std::string path = environment("PATH").value_or("/bin:/usr/bin");
  return std::ranges::any_of(split(path, ':'), [](std::string_view folder) {
    return ::access(fmt::format("{}/bash", folder.empty() ? "." : folder).c_str(), X_OK) == 0;
  });
}

}  // namespace spool
