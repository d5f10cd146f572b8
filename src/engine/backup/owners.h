#pragma once
/// Gives a copy of a log directory the owners and groups of the original. Does nothing unless the
/// process is root.

#include <string>

#include "io/fs.h"

namespace spool::backup {

/// For one folder, from which new entries inherit them. False if the file system refuses.
bool copy_owner(const std::string& from, const std::string& to);
/// For the entries of `to` and of its partitions. One of root's that `from` lacks goes to the owner
/// of its folder.
[[nodiscard]] Result<void> copy_entry_owners(Fs& fs, const std::string& from,
                                             const std::string& to);

}  // namespace spool::backup
