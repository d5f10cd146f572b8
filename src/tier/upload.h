#pragma once
/// Copies one closed segment to the store.

#include <optional>

#include "log/remote_log.h"
#include "tier/object_store.h"

namespace spool::tier {

/// Checks every batch, uploads the files into `folder` and returns the manifest's entry. Uploads
/// nothing and returns nullopt if a transaction in the segment is still open. Errc::kCorrupt if the
/// segment is damaged, Errc::kNotFound if it is gone.
[[nodiscard]] Result<std::optional<RemoteSegment>> upload_segment(
    const LogEnv& env, const PartitionPlace& place, Offset base, Offset end, ObjectStore& store,
    const std::string& folder, const ObjectStore::Progress& progress);

}  // namespace spool::tier
