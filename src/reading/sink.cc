#include "reading/sink.h"

#include <fmt/format.h>

namespace spool {

std::string SinkContext::place(const TopicPartition& at, Offset offset) const {
  if (!reads_files())
    return fmt::format("{}-{} offset {}", at.topic, at.partition.value(), offset.value());
  const auto [file, line] = upstream->file_and_line(offset);
  return fmt::format("{}{} {}", file.empty() ? "" : fmt::format("'{}' ", file),
                     options.delimiter == "\n" ? "line" : "record", line);
}

std::string SinkContext::uncommitted(const TopicPartition& at, Offset offset) const {
  if (reads_files()) return fmt::format("nothing is stored from {} on", place(at, offset));
  return fmt::format("{}-{} is not committed from offset {}", at.topic, at.partition.value(),
                     offset.value());
}

}  // namespace spool
