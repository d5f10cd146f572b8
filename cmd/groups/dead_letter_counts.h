#pragma once
/// Counts the records of dead-letter topics, for `groups list -l` and `groups status`.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "backend/backend.h"
#include "engine/health/job_state.h"
#include "groups/group_view.h"

namespace spool {

using KnownCount = std::optional<std::int64_t>;
/// By topic. A count is unset if the topic cannot be read, and 0 if the topic does not exist.
using DeadLetterCounts = std::map<std::string, KnownCount>;

/// Counts all records. On a cluster, a large count includes transaction markers.
[[nodiscard]] DeadLetterCounts count_dead_letters(Backend& backend, LogEnds& ends,
                                                  const std::set<std::string>& topics);

/// Counts the records that none of `groups` has committed past. Transaction markers alone give 0.
[[nodiscard]] std::map<std::string, UnreadDeadLetters> count_unread_dead_letters(
    Backend& backend, Admin& admin, LogEnds& ends, const std::set<std::string>& topics,
    const std::vector<GroupView>& groups);

}  // namespace spool
