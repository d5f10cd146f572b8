#pragma once
/// Writes the files of a staging folder. Nothing is durable before sync_tree().

#include <string>

#include "backup/manifest.h"
#include "backup/snapshot.h"

namespace spool::backup {

[[nodiscard]] Result<void> write_new_file(Fs& fs, const std::string& path, std::string_view text,
                                          std::uint32_t mode);
/// Creates an empty segment, unless one has that base offset.
[[nodiscard]] Result<void> ensure_segment(const LogEnv& env, const std::string& dir, Offset base);
/// Copies the source segment from byte `from` on as the segment `base`, checks its batches, and
/// indexes them.
[[nodiscard]] Result<SavedSegment> copy_segment(const LogEnv& env, const PartitionPlace& place,
                                                Offset base, const SourceSegment& source,
                                                std::int64_t from);
/// By hard links where the file system has them, so the new segment must never be written to.
[[nodiscard]] Result<void> share_segment(const LogEnv& env, const std::string& from_dir,
                                         const std::string& to_dir, Offset base);
[[nodiscard]] Result<void> sync_tree(Fs& fs, const std::string& root);

}  // namespace spool::backup
