#pragma once
/// --after: deletes or moves files whose records are committed.
///
/// A file is marked Fate::kLeaving in a durable checkpoint, renamed to a hidden name, checked once
/// more, and only then disposed of. After a kill at any point, the tracker finds it by its inode,
/// or forgets it if it is gone. One that has grown meanwhile is read on under the hidden name.

#include <string>

#include "files/file_finder.h"

namespace spool {

/// Why a finished file stays where it is; empty if nothing speaks against its disposal.
[[nodiscard]] std::string_view reason_to_stay(const TrackedFile& file);
/// Creates the folder of `--after move=DIR`. Errc::kUsage if the file would be loaded again there.
[[nodiscard]] Result<void> prepare_destination(const std::string& folder, const TrackedFile& file,
                                               const FileFinder& finder);
/// Moves the file into `folder`, or deletes it if that is empty, and sets `file.gone`. Does neither
/// if it has changed. The caller syncs the folders before it forgets the file.
[[nodiscard]] Result<void> dispose_of(TrackedFile& file, const std::string& folder);

}  // namespace spool
