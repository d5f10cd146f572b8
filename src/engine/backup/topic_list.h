#pragma once
/// Names the topics that share a message.

#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace spool::backup {

[[nodiscard]] inline std::string topic_list(const std::vector<std::string>& topics) {
  return fmt::format("'{}'", fmt::join(topics, "', '"));
}

}  // namespace spool::backup
