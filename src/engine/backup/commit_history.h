#pragma once
/// Finds where the groups of a backup once were, for the messages of a restore. The offsets topic
/// has their earlier commits until it is compacted, even those in a deleted topic. Damage silently
/// ends the search.

#include <map>
#include <string>

#include "group/offset_store.h"

namespace spool::backup {

struct PastCommit {
  Offset offset;
  std::string witness;
  bool transactional = false;
};

/// By group.
using PastCommits = std::map<std::string, std::map<TopicPartition, PastCommit>>;

/// The last commits that had taken effect at `until`, in the topics that have these names and IDs.
/// Without `until`, a restore does not count as moving a group back: it may have been interrupted.
[[nodiscard]] PastCommits last_commits(Store& store, const std::vector<TopicInfo>& topics,
                                       std::optional<TimestampMs> until = {});

}  // namespace spool::backup
