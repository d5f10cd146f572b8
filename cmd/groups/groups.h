#pragma once
/// What `spool groups` does alike for a directory and for a cluster.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/context.h"
#include "cli/options.h"
#include "groups/group_view.h"

namespace spool {

struct GroupsCommand {
  std::string action;
  std::vector<std::string> names;
  std::vector<TopicChoice> topics;
  std::optional<std::int64_t> max_lag;
  std::optional<std::int64_t> watch_ms;
};

/// The action, its options and its words. Errc::kUsage.
[[nodiscard]] Result<GroupsCommand> read_groups_command(const Args& args);

// Each gives the exit status.
[[nodiscard]] int list_groups(GroupSource& source, const Args& args, const GroupsCommand& command);
[[nodiscard]] int describe_groups(GroupSource& source, const Args& args,
                                  const GroupsCommand& command, const Common& common);

}  // namespace spool
