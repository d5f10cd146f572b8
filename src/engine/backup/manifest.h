#pragma once
/// `DIR/spool.backup`: whose backup a directory is, and what the last run left in it.
/// spool-formats(5) has the format.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "log/place.h"

namespace spool::backup {

inline constexpr const char* kManifestFile = "spool.backup";

/// A segment of a backup that is not empty. It is never changed: if the source's segment grows, the
/// next run stores the growth as another segment.
struct SavedSegment {
  enum class Kind : std::uint8_t {
    kCopied,   ///< consecutive batches of one segment of the source
    kDamaged,  ///< the same, with bytes that are no valid batch
    kAdded,    ///< markers and offsets that the backup wrote, beyond the source's log end
  };
  Kind kind = Kind::kCopied;
  std::int64_t bytes = 0;
  TimestampMs modified{0};
  Offset end{0};                   ///< after its last batch
  std::int64_t last_position = 0;  ///< of that batch
  std::uint64_t source_inode = 0;
  /// No transaction that is open at its end began below this; -1 until its transactions are
  /// indexed.
  Offset stable{-1};
  std::int64_t txn_index_bytes = 0;
  bool missing = false;  ///< it was removed or damaged in the backup; not stored
  bool operator==(const SavedSegment&) const = default;
};

struct SavedPartition {
  Offset end;                   ///< in the source
  std::uint32_t files_crc = 0;  ///< of the source's small files and segment names
  std::map<Offset, SavedSegment> segments = {};
  bool operator==(const SavedPartition&) const = default;
};

struct Manifest {
  std::string source;                          ///< the identity of its directory
  std::map<std::string, std::uint32_t> files;  ///< CRC-32C by name
  std::map<std::string, SavedPartition> partitions;
  TimestampMs taken{0};                     ///< when the last run took its snapshot
  std::map<std::string, TimestampMs> kept;  ///< the topics from an earlier snapshot, with its time
  std::set<std::uint32_t> omitted;          ///< a checksum for each omission that has been reported
  /// The retention defaults that only the source's broker had, by broker config.
  std::map<std::string, std::string> broker_defaults;
  std::set<std::string> missing;  ///< paths in the backup that were removed or damaged; not stored

  [[nodiscard]] TimestampMs moment_of(const std::string& topic) const {
    return kept.contains(topic) ? kept.at(topic) : taken;
  }
  bool operator==(const Manifest&) const = default;
};

[[nodiscard]] std::string format_manifest(const Manifest& manifest);
/// nullopt if there is none. Errc::kCorrupt, Errc::kUnsupported.
[[nodiscard]] Result<std::optional<Manifest>> read_manifest(const LogEnv& env);

/// Errc::kConflict if the directory has anything that the manifest does not list, apart from
/// caches. Notes what is missing, and takes up the modification times of a backup that was copied.
[[nodiscard]] Result<void> check_untouched(const LogEnv& env, std::optional<Manifest>& manifest);
/// Whether a backup leaves this entry of its directory alone.
[[nodiscard]] bool is_unmanaged(std::string_view name);
/// Whether this file of a log directory is a cache, or describes only that very directory.
[[nodiscard]] bool is_disposable(std::string_view name);

}  // namespace spool::backup
