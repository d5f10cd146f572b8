#pragma once
/// Reads what the commits of a stage say about it. A stage is a group as the reader of one topic.

#include <ranges>

#include "backend/admin.h"
#include "backend/stage_mark.h"

namespace spool {

/// Returns the groups to search. It is called only when needed, because that takes requests.
using GroupSearch = std::function<Result<const Admin::Groups*>()>;

[[nodiscard]] inline auto commits_in(const GroupRecord& group, const std::string& topic) {
  return std::ranges::subrange(group.offsets.lower_bound({topic, PartitionId(0)}),
                               group.offsets.upper_bound({topic, PartitionId(INT32_MAX)}));
}
/// Returns the topics in which the group has offsets.
[[nodiscard]] std::set<std::string> inputs_of(const GroupRecord& group);

/// Returns the metadata of the topic's newest commit that no reset has replaced.
[[nodiscard]] std::string metadata_of_last_run(const GroupRecord& group, const std::string& topic);
/// Returns the mark of the topic's newest commit, with what all its commits have for patterns.
[[nodiscard]] StageMark newest_mark(const GroupRecord& group, const std::string& topic);
/// Returns the targets of the stage that reads `input`, with the topics that it has written in
/// place of each pattern.
[[nodiscard]] Result<std::set<std::string>> written_targets(Admin& admin, const GroupRecord& group,
                                                            const std::string& input);

/// Whether a topic has more than transaction markers. True if it cannot be read.
[[nodiscard]] bool topic_may_have_records(
    Admin& admin, const std::string& name,
    const std::optional<std::map<PartitionId, LogRange>>& within = std::nullopt);

}  // namespace spool
