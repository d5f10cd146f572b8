#pragma once
/// `DIR/spool.backup`: whose backup a directory is, and what the last run left in it.
/// spool-formats(5) has the format.

#include <map>
#include <optional>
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
  bool operator==(const Manifest&) const = default;
};

[[nodiscard]] std::string format_manifest(const Manifest& manifest);
/// nullopt if there is none. Errc::kCorrupt, Errc::kUnsupported.
[[nodiscard]] Result<std::optional<Manifest>> read_manifest(const LogEnv& env);

/// Errc::kConflict unless the directory has just what the manifest lists, apart from caches. Takes
/// up the modification times of a backup that was copied.
[[nodiscard]] Result<void> check_untouched(const LogEnv& env, std::optional<Manifest>& manifest);
/// Whether a backup leaves this entry of its directory alone.
[[nodiscard]] bool is_unmanaged(std::string_view name);

}  // namespace spool::backup
