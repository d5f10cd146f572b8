#pragma once
/// An object store in a directory, such as a network mount. Each object is a file.

#include <memory>
#include <string>
#include <string_view>

#include "tier/object_store.h"

namespace spool::tier {

/// Calls fail with Errc::kUnreachable unless `root` contains kStoreMarker. The exceptions are
/// list(), which needs only `root`, and writing the marker, which creates `root` in its parent.
[[nodiscard]] std::unique_ptr<ObjectStore> make_file_store(Fs& fs, std::string root);

/// True for a relative path in which no component is empty, "." or "..".
[[nodiscard]] bool is_plain_path(std::string_view path);

}  // namespace spool::tier
