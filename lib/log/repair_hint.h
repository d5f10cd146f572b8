#pragma once
/// The remedy that messages about a damaged partition offer.

#include <string>

#include "base/shell_words.h"
#include "log/place.h"

namespace spool {

/// "PURPOSE, run: spool topics repair TOPIC -d DIR".
[[nodiscard]] inline std::string repair_hint(const PartitionPlace& place,
                                             const std::string& purpose = "to repair the topic") {
  return purpose + ", run: " +
         spool_command_in(parent_path(place.dir), "topics repair " + shell_word(place.topic));
}

}  // namespace spool
