#pragma once
/// Keeps a verbatim copy from deleting what its source keeps.

#include "store/store.h"

namespace spool {

/// The change that raises each of the copy's limits to that of the source. It lowers none, because
/// a copy may be meant to keep more.
[[nodiscard]] TopicChange lifted_limits(const TopicConfig& source, const TopicConfig& copy);

}  // namespace spool
