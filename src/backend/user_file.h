#pragma once
/// Files that the user names and spool replaces atomically: offsets files and resume files.

#include <string>

#include "io/fs.h"

namespace spool {

/// The file that a path leads to over symbolic links, which is to be replaced and not the link; the
/// path itself where there is none.
[[nodiscard]] std::string behind_links(const std::string& path);
/// One name for all the paths that lead to a file, which need not be there: for a lock.
[[nodiscard]] Result<std::string> name_of_file(Fs& fs, const std::string& path);
/// Errc::kIo where a device, a FIFO or a folder is: to replace one would be damage.
[[nodiscard]] Result<void> check_replaceable(const std::string& path);

}  // namespace spool
