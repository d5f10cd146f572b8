#pragma once
/// Finds the live members of one group after another, without reading `spool.groups` for each.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "group/membership.h"

namespace spool {

/// For one thread.
class MembersCache {
 public:
  explicit MembersCache(const LogEnv& env) : env_(env) {}

  /// Returns what live_members() would. The file is read again whenever it may have changed.
  [[nodiscard]] Result<std::vector<LiveMember>> of(const std::string& group,
                                                   const std::vector<std::string>& topics);

 private:
  [[nodiscard]] Result<void> refresh();

  const LogEnv& env_;
  std::optional<FileStat> stat_;  ///< This is unset if the next write might not change it.
  std::map<std::string, std::vector<MembersFile::Place>> by_group_hash_;
};

}  // namespace spool
