#include "pipeline/program_input.h"

#include <fmt/format.h>

namespace spool {

std::string InputPlace::text() const {
  if (!file) return fmt::format("{}-{} offset {}", at.topic, at.partition.value(), offset.value());
  return fmt::format("{}{} {}", file->empty() ? "" : fmt::format("'{}' ", *file), unit, line);
}

std::string InputPlace::uncommitted() const {
  if (file) return fmt::format("nothing is stored from {} on", text());
  return fmt::format("{}-{} is not committed from offset {}", at.topic, at.partition.value(),
                     offset.value());
}

}  // namespace spool
