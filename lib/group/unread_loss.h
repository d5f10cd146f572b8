#pragma once
/// What retention or a trim has deleted before a group read it.

#include <cstdint>
#include <optional>

#include "base/ids.h"

namespace spool {

/// A single offset does not count: it may be the marker of the last transaction that was read.
[[nodiscard]] inline std::int64_t offsets_deleted_unread(std::optional<Offset> committed,
                                                         Offset log_start) {
  return committed && log_start - *committed > 1 ? log_start - *committed : 0;
}

}  // namespace spool
