#pragma once
/// What `groups` changes.

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "groups/group_book.h"

namespace spool {

/// Leaves the offsets that are chosen. Errc::kNotFound for a choice that names none of them.
template <class Value>
[[nodiscard]] Result<void> keep_chosen(const std::string& group,
                                       const std::vector<TopicChoice>& choices,
                                       std::map<TopicPartition, Value>& offsets) {
  for (const TopicChoice& one : choices)
    if (std::none_of(offsets.begin(), offsets.end(),
                     [&](const auto& each) { return is_chosen({one}, each.first); }))
      return fail(Errc::kNotFound, "group '" + group + "' has no offset of " +
                                       (one.partitions ? "these partitions of " : "") + "topic '" +
                                       one.topic + "'");
  std::erase_if(offsets, [&](const auto& each) { return !is_chosen(choices, each.first); });
  return {};
}

// Each gives the exit status.
[[nodiscard]] int delete_groups(GroupBook& book, const std::vector<std::string>& names);
[[nodiscard]] int delete_offsets(GroupBook& book, const std::string& name,
                                 const std::vector<TopicChoice>& topics);
/// CSV lines `topic,partition,offset`.
[[nodiscard]] int export_group(GroupBook& book, const std::string& name,
                               const std::vector<TopicChoice>& topics);
[[nodiscard]] int copy_group(GroupBook& book, const std::string& from, const std::string& to,
                             const std::vector<TopicChoice>& topics);

}  // namespace spool
