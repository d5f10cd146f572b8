#pragma once
/// Commands whose name has two words, such as "serve users". Each has its own options and actions.

#include <span>
#include <string_view>

#include "cli/options.h"

namespace spool {

/// In the order of help; empty for most commands.
[[nodiscard]] std::span<const CommandDef> subcommands_of(std::string_view command);

/// "users" for "serve users".
[[nodiscard]] inline std::string_view last_word(const CommandDef& command) {
  return command.name.substr(command.name.rfind(' ') + 1);
}

/// The action that the first word names. Errc::kUsage if there is none, or if it does not take one
/// of the given options.
[[nodiscard]] Result<std::string_view> read_action(const CommandDef& command, const Args& args);

}  // namespace spool
