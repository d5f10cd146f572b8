#pragma once
/// The way on for a job whose --state no longer fits its group's offsets.

#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/shell_words.h"

namespace spool {

[[nodiscard]] inline std::string state_is_ahead(std::string_view group, std::string_view state) {
  return fmt::format(
      "group '{}' keeps its state in topic '{}', so records that are read again count twice", group,
      state);
}

/// An empty state is right only at the start of every partition. The reset comes first, because it
/// is refused while the job runs.
[[nodiscard]] inline std::string rebuild_state_hint(std::string_view group, std::string_view input,
                                                    std::string_view state) {
  return fmt::format(
      "if '{}' still has all its records, the job can start afresh and store all results again; "
      "run: {} && {}",
      input,
      spool_command(fmt::format("reset-offsets -g {} -t {} --to-earliest --execute",
                                shell_word(group), shell_word(input))),
      spool_command(fmt::format("topics delete {} --yes", shell_word(state))));
}

}  // namespace spool
