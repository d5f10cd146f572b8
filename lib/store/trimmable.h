#pragma once
/// Which topics a user may trim.

#include <fmt/format.h>

#include "store/internal_topics.h"
#include "store/store.h"

namespace spool {

/// Errc::kConflict if the topic's old records may still be current.
[[nodiscard]] inline Result<void> check_trimmable(const TopicInfo& topic) {
  TRY(check_not_state(topic.name));
  if (topic.config_known && topic.config.compacts() && !topic.config.deletes())
    return fail(
        Errc::kConflict,
        fmt::format(
            "cannot trim compacted topic '{}': its cleanup.policy does not include 'delete'",
            topic.name));
  return {};
}

}  // namespace spool
