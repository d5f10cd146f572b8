#pragma once
/// The actions of `spool groups` that export or change offsets. Each returns the exit status.

#include "endpoint/affected_stages.h"
#include "groups/group_view.h"

namespace spool {

[[nodiscard]] int delete_groups(Admin& admin, AffectedStages& stages,
                                const std::vector<std::string>& names, bool if_exists);
[[nodiscard]] Result<int> delete_offsets(Admin& admin, AffectedStages& stages,
                                         const std::string& name,
                                         const std::vector<TopicChoice>& topics);
/// CSV lines `topic,partition,offset`.
[[nodiscard]] Result<int> export_group(Admin& admin, const std::string& name,
                                       const std::vector<TopicChoice>& topics);
[[nodiscard]] Result<int> copy_group(Admin& admin, AffectedStages& stages, const std::string& from,
                                     const std::string& to, const std::vector<TopicChoice>& topics);

}  // namespace spool
