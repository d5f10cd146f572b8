#pragma once
/// A deleted topic's objects stay for a week, because a backup of the topic does not contain them.
/// The store itself records the deletion, so that a restore into any directory can cancel it:
///
///     spool.deleted/OWNER/TOPIC/TOPIC-ID/TIME

#include <string>
#include <vector>

#include "log/remote_log.h"
#include "store/tier_file.h"
#include "tier/object_store.h"

namespace spool::tier {

struct DeletedTopic {
  ObjectStore::Object marker;
  std::string prefix;  ///< of its objects: "OWNER/TOPIC/TOPIC-ID/"
  TimestampMs deleted;
};
[[nodiscard]] Result<std::vector<DeletedTopic>> list_deleted(ObjectStore& store,
                                                             const ObjectStore::Cancelled& stop);

/// Starts the week of a topic that the directory has deleted. `topic` is a topic_path().
[[nodiscard]] Result<void> mark_deleted(const LogEnv& env, const TierFile& file,
                                        std::string_view topic);
/// Removes the objects of any owner's topics whose week is over. The store must be checked. A
/// failure is only reported, because the next upload or deletion tries again.
void remove_expired_topics(const LogEnv& env, const TierFile& file, ObjectStore& store);
/// Keeps the objects that the restored manifests list.
[[nodiscard]] Result<void> cancel_deletion(const LogEnv& env, ObjectStore& store,
                                           const std::vector<RemoteLogPtr>& manifests);

}  // namespace spool::tier
