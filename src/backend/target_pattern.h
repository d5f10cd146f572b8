#pragma once
/// A target of a stage is a topic, or a pattern such as `orders-*`. A pattern has one `*` after a
/// fixed start, which stands for at least one character.

#include <algorithm>
#include <string>
#include <string_view>

#include "store/store.h"

namespace spool {

[[nodiscard]] inline bool is_target_pattern(std::string_view target) {
  const std::size_t star = target.find('*');
  return star != target.npos && star > 0 &&
         check_topic_name(std::string(target).replace(star, 1, "x"));
}

/// Returns whether the target is that topic, or a pattern that matches it.
[[nodiscard]] inline bool target_covers(std::string_view target, std::string_view topic) {
  const std::size_t star = target.find('*');
  if (star == target.npos) return target == topic;
  return topic.size() >= target.size() && topic.starts_with(target.substr(0, star)) &&
         topic.ends_with(target.substr(star + 1));
}

[[nodiscard]] bool any_target_covers(const auto& targets, std::string_view topic) {
  return std::ranges::any_of(targets,
                             [&](std::string_view target) { return target_covers(target, topic); });
}

}  // namespace spool
