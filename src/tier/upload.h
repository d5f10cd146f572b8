#pragma once
/// Copies one closed segment to the store.

#include <map>
#include <optional>

#include "log/remote_log.h"
#include "record/batch.h"
#include "tier/object_store.h"

namespace spool::tier {

/// Whether a batch commits or aborts its producer's transaction; nullopt if it does neither.
[[nodiscard]] std::optional<bool> marker_commits(const BatchView& batch);

/// The markers that were found beyond a segment, by producer ID. Passing them on to the next upload
/// saves searching again for the end of a long transaction.
struct LaterMarker {
  Offset offset;
  bool commits = false;
  std::string batch;
};
using LaterMarkers = std::map<std::int64_t, LaterMarker>;

/// Checks every batch, uploads the files into `folder` and returns the manifest's entry. Uploads
/// nothing and returns nullopt if a transaction in the segment is still open. Errc::kCorrupt if the
/// segment is damaged, Errc::kNotFound if it is gone.
[[nodiscard]] Result<std::optional<RemoteSegment>> upload_segment(
    const LogEnv& env, const PartitionPlace& place, Offset base, Offset end, ObjectStore& store,
    const std::string& folder, LaterMarkers& later, const ObjectStore::Progress& progress);

}  // namespace spool::tier
