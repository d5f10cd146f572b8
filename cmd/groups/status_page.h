#pragma once
/// What `groups status` prints: the state of each named job, and of each group that has none.

#include <string>
#include <string_view>
#include <vector>

#include "backend/backend.h"
#include "engine/health/job_state.h"
#include "groups/group_view.h"

namespace spool {

struct StatusPage {
  std::string text;
  std::size_t rows = 0;
  bool all_ok = true;
  std::vector<Error> errors;  ///< for names that match nothing, and groups that may not be read
  std::vector<std::string> notices;  ///< for dead letters that the user may not count
};

/// `names` are of jobs or groups; without any, all are shown. `format` is that of --format.
[[nodiscard]] Result<StatusPage> status_page(Backend& backend, Admin& admin,
                                             const std::vector<std::string>& names,
                                             const StatusLimits& limits, std::string_view format);

/// For a status topic that would grow, or lose the reports of jobs that rarely run.
void warn_unless_status_is_compacted(Admin& admin);

}  // namespace spool
