#pragma once
/// Recognizes a directory's store. Its URL is not enough: the S3 endpoint comes from the
/// environment of each process, and another file system can be mounted at the same path.
///
/// The ID in the store's marker tells other stores apart. The directory's newest uploads reveal
/// a stale copy, and also another store if the directory has recorded no ID.

#include <optional>
#include <string>

#include "log/lookup.h"
#include "store/tier_file.h"
#include "tier/object_store.h"

namespace spool::tier {

/// Empty if the marker has no ID, nullopt if there is no marker.
[[nodiscard]] Result<std::optional<std::string>> read_store_id(const LogEnv& env,
                                                               ObjectStore& store);
/// Gives the store a new ID.
[[nodiscard]] Result<void> write_store_id(const LogEnv& env, ObjectStore& store);

/// Errc::kUnreachable unless `store` has the ID that `file` records.
[[nodiscard]] Result<void> check_marker(const LogEnv& env, const TierFile& file,
                                        ObjectStore& store);
/// Errc::kUnreachable unless `store` is the one that the directory has been offloading to. Must
/// pass before anything is uploaded or deleted. `view` is of the partition that will change.
[[nodiscard]] Result<void> check_store(const LogEnv& env, const TierFile& file, ObjectStore& store,
                                       const PartitionView& view = {});
/// The same, before the object `key` is reported as missing.
[[nodiscard]] Result<void> check_store_of(const LogEnv& env, ObjectStore& store,
                                          const std::string& key);

/// The error for a store that failed such a check. `why` completes the sentence "it ...".
[[nodiscard]] Unexpected wrong_store(const TierFile& file, ObjectStore& store,
                                     std::string_view why);

}  // namespace spool::tier
