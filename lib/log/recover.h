#pragma once
/// What the next locker does before it appends: look at what others left, tell a torn tail from rot
/// and a crash from a power cut, cut (with a saved copy) or keep.
///
/// Same boot and same folder as `spool.state` says: at worst a process died. A bad end with nothing
/// whole behind it is a torn tail and is cut. A bad batch with whole ones behind it is rot: kept,
/// reported, appended behind.
///
/// Otherwise everything from the recovery point is checked. After a power cut, unsynced pages may
/// have reached the disk in any order, so the first bad batch there ends the log. In a copy, a
/// bad batch with whole ones behind it is rot, unless it has the holes of a power cut.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "log/place.h"
#include "log/segment.h"
#include "log/segment_indexes.h"
#include "log/state_file.h"

namespace spool {

/// The end of the last segment, as found.
struct Tail {
  Offset base;                 ///< of the last segment
  std::shared_ptr<File> file;  ///< its .log, open for writing
  std::int64_t size = 0;       ///< of the .log: behind the last whole batch
  Offset next_offset;
  Epoch epoch{-1};                        ///< greatest leader epoch met
  std::optional<BatchHeader> last_batch;  ///< unset: the segment has none
  std::int64_t last_batch_position = 0;
  bool rot = false;            ///< damage was met and kept
  bool transactional = false;  ///< a transactional batch was met
  bool cut = false;            ///< bytes were cut
  bool damaged_end = false;    ///< damage below the recovery point follows `size`, and was kept
};

/// What is known about a log before it is recovered.
struct RecoveryStart {
  Offset recovery_point;
  Offset indexed;                 ///< index entries below this are kept; at most the recovery point
  bool copied = false;            ///< the folder is a copy, which may end before the recovery point
  bool keep_damaged_end = false;  ///< false where other replicas, or Kafka, decide on the log end
  bool keep_rot = false;          ///< also beyond the recovery point
};

/// Whether the next appender ends the log at the first bad batch beyond the recovery point.
[[nodiscard]] bool may_end_at_damage(const LogEnv& env, const PartitionPlace& place,
                                     const std::optional<PartitionState>& state,
                                     const std::string& boot, const FileStat& folder);

/// Scans the last segment from its last index entry. For a partition in the same life. A bad end is
/// cut where it is a torn tail; below `recovery_point` it cannot be one, and is left as it is.
/// Needs the append byte.
[[nodiscard]] Result<Tail> scan_tail(const LogEnv& env, const PartitionPlace& place, Offset base,
                                     Offset recovery_point, SegmentIndexes& indexes,
                                     std::shared_ptr<File> file);

/// Checks everything from `start` on, truncates at the first bad batch at or beyond the recovery
/// point, and syncs what it kept.
/// `files` must hold at least one segment. Needs the append byte.
[[nodiscard]] Result<Tail> recover_from(const LogEnv& env, const PartitionPlace& place,
                                        const PartitionFiles& files, RecoveryStart start,
                                        std::optional<SegmentIndexes>& indexes);

/// Where bytes that are cut at `offset` are kept.
[[nodiscard]] std::string cut_path(const PartitionPlace& place, Offset offset);
/// The same, or a like name, so that nothing has it yet.
[[nodiscard]] Result<std::string> free_cut_name(Fs& fs, const PartitionPlace& place, Offset offset);

/// Copies all behind `tail.size` of the tail's segment, and the segments `later`, to the new file
/// `path`; durable. Returns its size. On failure nothing is left of it.
[[nodiscard]] Result<std::int64_t> save_cut(const LogEnv& env, const PartitionPlace& place,
                                            const std::string& path,
                                            const std::vector<Offset>& later, const Tail& tail);

/// Copies a segment to a new file, synced, and renames it over the old one: after a failed fsync
/// nothing that the page cache says of the old file can be trusted to be on disk. Needs the append
/// byte.
[[nodiscard]] Result<void> rewrite_suspect(const LogEnv& env, const PartitionPlace& place,
                                           Offset base);

/// After a sync of a segment's .log failed somewhere else than in an appender: copies it as above
/// or, where that fails too, marks the partition so that the next appender does. Needs the append
/// byte.
[[nodiscard]] Result<void> distrust_segment(const LogEnv& env, const PartitionPlace& place,
                                            Offset base);

}  // namespace spool
