#pragma once
/// What `groups list -l` prints: which group feeds which topic, as a tree or as rows.

#include <string>
#include <vector>

#include "backend/backend.h"
#include "cli/table.h"
#include "groups/group_view.h"

namespace spool {

/// Fetches no records from a cluster, so its counts there are of offsets.
[[nodiscard]] Result<std::string> pipeline_page(Backend& backend, Admin& admin,
                                                const std::vector<GroupView>& groups,
                                                const std::vector<TopicChoice>& choices,
                                                TableFormat format);

}  // namespace spool
