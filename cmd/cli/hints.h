#pragma once
/// What to say about a word that this program does not know: the nearest one that it knows, or what
/// is written here for an option of kcat or of Kafka's own scripts. All give the text of a hint,
/// or nothing.

#include <cstdint>
#include <string>
#include <string_view>

#include "cli/options.h"

namespace spool {

/// For exactly this word of another tool.
[[nodiscard]] std::string foreign_hint(const CommandDef& command, std::string_view word);
/// `option` with its dashes; a command without a name stands for no command. `next` is what
/// follows the option.
[[nodiscard]] std::string option_hint(const CommandDef& command, std::string_view option,
                                      std::string_view next = {});
[[nodiscard]] std::string command_hint(std::string_view word);
[[nodiscard]] std::string action_hint(const CommandDef& command, std::string_view word);
/// For a property, K=V, that only Kafka's console clients know.
[[nodiscard]] std::string property_hint(std::string_view property);

/// For `consume TOPIC -f json` where a topic was not found: a message of its own, or nothing.
[[nodiscard]] std::string format_word_hint(const Args& args);

}  // namespace spool
