#pragma once
/// Looks for words and idioms in the text of the user's shell command, for the settings of the
/// prelude and for advice. Only bash parses the command, so each answer is a guess. A wrong guess
/// costs a hint or fails a healthy run.

#include <string>
#include <string_view>
#include <vector>

namespace spool {

/// Status 1 of these programs, the searches, says that nothing matches or that something differs.
inline constexpr std::string_view kSearchPrograms =
    "grep egrep fgrep zgrep rg diff sdiff zdiff cmp zcmp";

/// Returns whether a simple command runs a search, as `LC_ALL=C timeout 5 grep x` does.
[[nodiscard]] bool runs_search(std::string_view simple_command);
/// Returns the words that name a search, with or without a folder. If there are any, it adds those
/// that name a program such as env or timeout, which may start the search.
[[nodiscard]] std::vector<std::string_view> search_words(std::string_view command);
/// Returns the last stage, without blanks, of each pipeline that `|| true` or `|| :` follows. A
/// search is left out, since `|| true` is then meant for its status 1. So is a stage that also ends
/// a pipeline without `|| true`.
[[nodiscard]] std::vector<std::string> excused_last_stages(std::string_view command);

/// Returns whether `statement`, as bash prints it, comes only at the end of the command. Its
/// failure is then the command's in any shell.
[[nodiscard]] bool is_final_statement(std::string_view command, std::string_view statement);

/// Returns the name of the first program, without its folder. `set`, `cd` and the like do not
/// count.
[[nodiscard]] std::string_view first_program(std::string_view command);
/// Returns the first of the shell's own arguments that the command expands, such as "$1" or "$@",
/// or an empty string. spool passes no arguments, so that is a likely mistake. Nothing counts after
/// the definition of a function, or after `set` has assigned arguments.
[[nodiscard]] std::string expanded_shell_argument(std::string_view command);

}  // namespace spool
