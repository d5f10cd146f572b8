#pragma once
/// Commands that a hint offers for pasting into a shell.

#include <string>
#include <string_view>

namespace spool {

/// `text` as one word, quoted only if it needs that. Control characters and invalid UTF-8, which a
/// message cannot show, take the form $'\xNN' of POSIX.1-2024, bash and zsh.
[[nodiscard]] std::string shell_word(std::string_view text);

/// "spool ARGUMENTS", and then the options by which the running command chose its directory or
/// cluster. For replay, that is the source.
[[nodiscard]] std::string spool_command(std::string_view arguments);
/// Sets those options, as quoted words. Call it before any thread is started.
void set_location_options(std::string options);

/// "spool ARGUMENTS -d DIR", for code that knows the directory, which may be a replay's target or
/// belong to a program that uses libspool.
[[nodiscard]] std::string spool_command_in(std::string_view dir, std::string_view arguments);

}  // namespace spool
