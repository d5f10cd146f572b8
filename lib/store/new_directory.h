#pragma once
/// Creates the directories that hold records, with the permissions that spool-log(5) describes.

#include <optional>
#include <string>

#include "io/fs.h"

namespace spool {

/// Makes a directory and its missing parents, and syncs what names them. Those below `home`, which
/// may be empty, are private.
[[nodiscard]] Result<void> make_dirs(Fs& fs, const std::string& path, const std::string& home);

/// Makes a directory for a copy of the records in `source`, which is nullopt if it is remote. Users
/// who cannot enter the source cannot enter the copy. An existing directory stays as it is.
[[nodiscard]] Result<void> make_dirs_for_copy(Fs& fs, const std::string& path,
                                              const std::string& home,
                                              const std::optional<std::string>& source);

}  // namespace spool
