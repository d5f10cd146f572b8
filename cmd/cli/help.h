#pragma once
/// Texts of -h and --help; the --help of commands and of the program is declared in options.h.

#include <string>
#include <string_view>
#include <vector>

#include "cli/options.h"

namespace spool {

/// One action of a command such as `topics`, with what may follow its name: "create", "T...".
struct ActionDef {
  std::string_view name;
  std::string_view synopsis;
  std::string_view summary;
};

/// In the order of help; none for a command that has no actions.
[[nodiscard]] std::vector<ActionDef> actions_of(const CommandDef& command);

/// What the words ask about: the first one an action, with the options that it takes, else the
/// whole command.
[[nodiscard]] std::string help_text(const CommandDef& command,
                                    const std::vector<std::string>& words);

/// The text of -h for the same subject: one screen of 24 by 80, with a line left for the prompt.
[[nodiscard]] std::string brief_help(const CommandDef& command,
                                     const std::vector<std::string>& words);
[[nodiscard]] std::string brief_program_help();

/// `spool help [COMMAND [ACTION]]`. Errc::kUsage for a command that there is not.
[[nodiscard]] Result<std::string> help_about(const std::vector<std::string>& words);

}  // namespace spool
