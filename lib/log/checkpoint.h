#pragma once
/// The offset checkpoints of a directory, in Kafka's format: `log-start-offset-checkpoint`,
/// `recovery-point-offset-checkpoint` and their like. Text: line `0`, line COUNT, then COUNT lines
/// `TOPIC PARTITION OFFSET`, fields separated by white space.
///
/// The log start of a partition is the greater of its first segment's base and of what
/// log-start-offset-checkpoint says of it; a partition whose log start is its first segment's base
/// is not in there.

#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "io/fs.h"
#include "log/place.h"

namespace spool {

inline constexpr const char* kLogStartCheckpoint = "log-start-offset-checkpoint";

/// Up to where each replica has the same: a partition's high watermark.
inline constexpr const char* kWatermarkCheckpoint = "replication-offset-checkpoint";

/// A cluster node's checksummed copy of that: `spool watermarks 1`, lines `TOPIC-ID PARTITION
/// OFFSET` and `xxh3 HEX`.
inline constexpr const char* kWatermarksFile = "spool.watermarks";

/// The first offset of a partition that compaction has not looked at yet.
inline constexpr const char* kCleanerCheckpoint = "cleaner-offset-checkpoint";

/// All that a directory may have.
inline constexpr std::array kCheckpoints{kLogStartCheckpoint, "recovery-point-offset-checkpoint",
                                         kWatermarkCheckpoint, kCleanerCheckpoint};

struct CheckpointEntry {
  std::string topic;
  PartitionId partition;
  Offset offset;
};

/// One damaged line costs its own partition at most: as in Kafka, a log whose start is not known
/// starts with its first segment.
struct Checkpoint {
  std::vector<CheckpointEntry> entries;  ///< of the lines that can be read, in their order
  bool damaged = false;                  ///< there are others, or fewer than the file says
};

/// A missing or empty file has no entries. Errc::kUnsupported for another version.
[[nodiscard]] Result<Checkpoint> read_checkpoint(Fs& fs, const std::string& path);
[[nodiscard]] Result<Checkpoint> parse_checkpoint(std::string_view text, const std::string& path);
[[nodiscard]] std::string format_checkpoint(const std::vector<CheckpointEntry>& entries);

/// The partition's offset in the directory's checkpoint file `name`, or nullopt.
[[nodiscard]] Result<std::optional<Offset>> checkpoint_offset(const LogEnv& env, const char* name,
                                                              const PartitionPlace& place);

/// Says where the log of one partition starts; nullopt: at its first segment. Durable on return.
/// Needs byte `topics`: the file is the directory's.
[[nodiscard]] Result<void> set_log_start(const LogEnv& env, const std::string& topic,
                                         PartitionId partition, std::optional<Offset> start);

/// Sets, or with nullopt removes, the entry of one partition in the checkpoint of this name; lines
/// that cannot be read go. Durable on return. Needs byte `topics`.
[[nodiscard]] Result<void> set_checkpoint(const LogEnv& env, const char* name,
                                          const std::string& topic, PartitionId partition,
                                          std::optional<Offset> offset);

/// Takes topics out of every checkpoint of the directory, so that a later one of such a name does
/// not inherit them. Needs byte `topics`.
[[nodiscard]] Result<void> forget_topics(const LogEnv& env, const std::set<std::string>& topics);

}  // namespace spool
