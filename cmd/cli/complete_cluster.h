#pragma once
/// Names out of a cluster, for completions: a key press waits no longer than 300 ms for them.

#include <cstdint>
#include <string>
#include <vector>

#include "cli/options.h"

namespace spool {

/// `args` say which cluster. What does not come in time ends the process, with status 0 and nothing
/// printed; what fails has no names.
[[nodiscard]] std::vector<std::string> cluster_topics(const Args& args);
[[nodiscard]] std::vector<std::int32_t> cluster_partitions(const Args& args,
                                                           const std::string& topic);
[[nodiscard]] std::vector<std::string> cluster_groups(const Args& args);

/// Ends the process where a cluster was asked: librdkafka would take its time to go.
void leave_cluster();

}  // namespace spool
