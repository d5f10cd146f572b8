#pragma once
/// The keys in a store, and the copy of a manifest that makes restoring possible.
///
///     OWNER/TOPIC/TOPIC-ID/PARTITION/REVISION-RANDOM/BASE.log, .index ... .markers
///     OWNER/TOPIC/TOPIC-ID/PARTITION/manifest-REVISION
///
/// An upload can enter the manifest only in the revision that its key names. So whoever knows a
/// revision, even a deposed leader, can safely delete the unlisted uploads up to that revision.

#include <optional>
#include <string>
#include <string_view>

#include "log/remote_log.h"
#include "record/batch.h"
#include "store/catalogue.h"
#include "tier/object_store.h"

namespace spool::tier {

/// Holds the control batches that end the transactions which are open at the end of a segment. Only
/// a restore reads it, and the manifest does not list it.
inline constexpr std::string_view kMarkersSuffix = ".markers";

/// "TOPIC/TOPIC-ID".
[[nodiscard]] std::string topic_path(std::string_view topic, const Uuid& id);
/// With a trailing slash.
[[nodiscard]] std::string partition_prefix(std::string_view owner, const PartitionPlace& place);
/// What the folders of a revision's uploads start with.
[[nodiscard]] std::string upload_folders(const std::string& prefix, std::int64_t revision);
[[nodiscard]] std::string manifest_key(const std::string& prefix, std::int64_t revision);

/// Borrows from the key.
struct ParsedKey {
  std::string_view owner;
  std::string_view topic;
  Uuid topic_id;
  PartitionId partition;
  std::int64_t revision = 0;
  std::string_view folder;  ///< empty for a manifest
  bool unfinished = false;  ///< set by remove_objects() for an upload that has not ended
};
/// nullopt if spool would not have written such a key.
[[nodiscard]] std::optional<ParsedKey> parse_key(std::string_view key);

struct StoredManifest {
  TimestampMs written;
  CatalogueEntry topic;
  RemoteLogPtr log;
};
[[nodiscard]] std::string format_stored(const StoredManifest& manifest);
[[nodiscard]] Result<StoredManifest> read_stored(ObjectStore& store,
                                                 const ObjectStore::Object& object,
                                                 const ObjectStore::Cancelled& stop);
/// nullopt if the partition has none.
[[nodiscard]] Result<std::optional<ObjectStore::Object>> newest_manifest(const LogEnv& env,
                                                                         ObjectStore& store,
                                                                         const std::string& prefix);

/// Reads a small object that consists of record batches.
[[nodiscard]] Result<void> read_batches(const LogEnv& env, ObjectStore& store,
                                        const ObjectStore::Object& object,
                                        const std::function<void(const BatchView&)>& on_batch);

[[nodiscard]] Result<void> write_text(const LogEnv& env, ObjectStore& store, const std::string& key,
                                      std::string_view text);
/// Deletes the objects and unfinished uploads under `prefix` that spool wrote and `obsolete`
/// selects. Manifests go first, so that none refers to a deleted object.
[[nodiscard]] Result<void> remove_objects(const LogEnv& env, ObjectStore& store,
                                          const std::string& prefix,
                                          const std::function<bool(const ParsedKey&)>& obsolete);

[[nodiscard]] inline ObjectStore::Cancelled stop_of(const LogEnv& env) {
  return [&env] { return env.stop && env.stop(); };
}

}  // namespace spool::tier
