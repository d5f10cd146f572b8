#pragma once
/// Standard error: messages, their colour, and the status line. Thread-safe.

#include <optional>
#include <string_view>

#include "base/reporter.h"
#include "cli/options.h"

namespace spool {

/// The program's reporter. It prints a line "spool: TEXT" or "spool: warning: TEXT", and then a
/// line "hint: TEXT" for each hint, with control bytes and invalid UTF-8 as \xNN.
[[nodiscard]] const Reporter& console();
/// Applies -q and -v, and learns whether the command saves a position, and where it works.
void configure_console(std::string_view command, const Args& args);

/// What --color says: "auto" (on a terminal, unless NO_COLOR is set), "always" or "never".
[[nodiscard]] bool wants_color(std::string_view when, int fd);
/// For the messages.
void set_color(std::string_view when);
/// Whether standard error is a terminal, so that a person runs the command. -q and -v do not count.
[[nodiscard]] bool is_attended();
/// Whether progress is shown unasked: on a terminal, unless -q.
[[nodiscard]] bool shows_progress();
/// A line that the next message, the next such line or an empty one replaces.
void show_status(std::string_view text);
/// The width of the terminal at a descriptor; nullopt if there is none.
[[nodiscard]] std::optional<std::size_t> terminal_columns(int fd);

/// For a hint that repeats the command: the -X options that spool_command() leaves out, each after
/// a blank.
[[nodiscard]] std::string other_properties_for_hint(const Args& args);

/// For a hint: the command with these `words` and its own options, except for those of its program,
/// for -f, for those of a named job, and for `dropped`.
[[nodiscard]] std::string command_without_program(std::string_view command,
                                                  const std::vector<std::string>& words,
                                                  const Args& args, OptionNames dropped = {});

}  // namespace spool
