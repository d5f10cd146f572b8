#pragma once
/// Writes the files of a staging folder. Nothing is durable before sync_tree().

#include <string>

#include "engine/backup/manifest.h"
#include "engine/backup/snapshot.h"
#include "log/producer_replay.h"

namespace spool::backup {

[[nodiscard]] Result<void> write_new_file(Fs& fs, const std::string& path, std::string_view text,
                                          std::uint32_t mode);
/// Creates an empty segment, unless one has that base offset.
[[nodiscard]] Result<void> ensure_segment(const LogEnv& env, const std::string& dir, Offset base);
/// Copies the source segment from byte `from` on as the segment `base`, checks its batches, and
/// indexes them. The transaction index needs `producers`, which has seen the earlier segments.
[[nodiscard]] Result<SavedSegment> copy_segment(const LogEnv& env, const PartitionPlace& place,
                                                Offset base, const SourceSegment& source,
                                                std::int64_t from,
                                                ProducerReplay* producers = nullptr);
/// Writes the transaction indexes that the segments of a staged partition still lack. Without them,
/// Kafka would serve aborted records as committed.
[[nodiscard]] Result<void> complete_txn_indexes(const LogEnv& env, const PartitionPlace& place,
                                                SavedPartition& saved);
/// By hard links where the file system has them, so the new segment must never be written to.
[[nodiscard]] Result<void> share_segment(const LogEnv& env, const std::string& from_dir,
                                         const std::string& to_dir, Offset base);
[[nodiscard]] Result<void> sync_tree(Fs& fs, const std::string& root);

}  // namespace spool::backup
