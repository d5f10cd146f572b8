#pragma once
/// Where the logs of a topic ended when it was restored. Unlike the records at those offsets, this
/// evidence outlasts compaction and retention.
///
/// A restore notes it in `spool.restored`, and a plain copy of a backup has it in `spool.backup`.
/// spool-formats(5) has both formats.

#include <map>
#include <string>
#include <vector>

#include "store/store.h"

namespace spool {

inline constexpr const char* kRestoredFile = "spool.restored";

struct RestoredEnds {
  std::uint64_t id = 0;  ///< of this restore of this topic
  /// No committed record below these was lost. Other partitions were empty.
  std::map<PartitionId, Offset> ends = {};
};
using Restores = std::vector<RestoredEnds>;
using RestoresByTopic = std::map<std::string, Restores>;

/// Lines of `spool.restored`, which a broker also sends to its clients.
[[nodiscard]] std::string format_restores(const RestoresByTopic& restores);
/// Takes the lines that can be read: damage to this evidence must not stop a job.
[[nodiscard]] RestoresByTopic parse_restores(std::string_view text);
[[nodiscard]] std::string format_restored_file(const RestoresByTopic& restores);

/// Never true on a cluster node, whose logs may have been replaced by those of others.
[[nodiscard]] bool has_restores(const LogEnv& env);
/// The result may have other topics too.
[[nodiscard]] RestoresByTopic read_restores(const LogEnv& env,
                                            const std::vector<TopicInfo>& topics);
[[nodiscard]] Restores read_restores(const LogEnv& env, const std::string& topic);

using EndsByTopic = std::map<std::string, std::map<PartitionId, Offset>>;
/// What the manifest of a backup vouches for.
[[nodiscard]] EndsByTopic ends_of_backup(const LogEnv& backup);
/// Before these topics of `backup` appear in `target`, under its lock `backup`. Durable on return.
[[nodiscard]] Result<void> note_restores(const LogEnv& backup, const LogEnv& target,
                                         const std::vector<TopicInfo>& topics, EndsByTopic ends);

}  // namespace spool
