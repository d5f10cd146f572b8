#pragma once
/// A partition's `.snapshot` files: one at the base of each of the last two segments, and one where
/// a broker stopped in the active segment. The log is synced up to a snapshot before it is written.
/// The functions that change files need the append lock.

#include <optional>

#include "log/producer_replay.h"

namespace spool {

/// At segment bases. A snapshot has only the last batch of each producer, and a client may send
/// five again, so a replay for those begins with the older one.
inline constexpr std::size_t kSnapshotsKept = 2;

struct ProducerSnapshot {
  Offset offset;
  ProducerReplay replay;
};

/// The header of the producer's latest batch, if the log has it intact where `entry` says.
[[nodiscard]] std::optional<BatchHeader> find_latest_batch(const LogEnv& env,
                                                           const PartitionPlace& place,
                                                           std::int64_t producer_id,
                                                           const ProducerEntry& entry);

/// The newest intact snapshot from `base` to `upto` that the segment `base` does not contradict.
[[nodiscard]] std::optional<ProducerSnapshot> snapshot_in_segment(const LogEnv& env,
                                                                  const PartitionPlace& place,
                                                                  const PartitionFiles& files,
                                                                  Offset base, Offset upto);

/// The bytes of a snapshot at `upto` in the segment `base`, for a log without transactions. nullopt
/// if that would take reading an earlier segment, or if this one is damaged.
[[nodiscard]] std::optional<std::string> derive_snapshot(const LogEnv& env,
                                                         const PartitionPlace& place,
                                                         const PartitionFiles& files, Offset base,
                                                         Offset upto);

/// Removes the snapshots that newer ones or a roll have superseded.
[[nodiscard]] Result<void> prune_snapshots(const LogEnv& env, const PartitionPlace& place,
                                           const PartitionFiles& files);

/// For a log that has lost batches from `offset` on. Durable on return.
[[nodiscard]] Result<void> remove_snapshots_after(const LogEnv& env, const PartitionPlace& place,
                                                  const PartitionFiles& files, Offset offset);

}  // namespace spool
