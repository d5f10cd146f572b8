#pragma once
/// A consumer commits several partitions with one text as their metadata. The text may end with
/// words that each belong to a single partition.

#include <string>
#include <string_view>

#include "group/offset_store.h"

namespace spool {

/// Returns the separator that begins the words of this partition.
[[nodiscard]] inline std::string partition_label(const TopicPartition& at) {
  return " \n" + at.topic + ":" + std::to_string(at.partition.value()) + ":";
}

/// Returns the common words, followed by the partition's own words.
[[nodiscard]] inline std::string partition_metadata(std::string_view text,
                                                    const TopicPartition& at) {
  const std::string common(text.substr(0, text.find(" \n")));
  const std::string label = partition_label(at);
  if (!text.contains(label)) return common;
  text.remove_prefix(text.find(label) + label.size());
  return common + " " + std::string(text.substr(0, text.find(" \n")));
}

}  // namespace spool
