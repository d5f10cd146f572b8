#pragma once
/// Every kind of `spool.*` file, and what backup, verify and repair do with it. spool-formats(5)
/// has their formats. tests/lint/file_kinds.sh rejects a name that the table lacks.

#include <cstdint>
#include <string_view>

namespace spool {

struct FileKind {
  enum class Scope : std::uint8_t { kDirectory, kPartition, kStaging, kObjectStore };
  enum class Backup : std::uint8_t {
    kCopied,     ///< read whole into the snapshot
    kSeparate,   ///< in the backup too, but copied or written by code of its own
    kSkipped,    ///< a cache, or it describes only this very directory
    kReported,   ///< left out with a message, because spool cannot recreate it
    kUnmanaged,  ///< the backup has its own, which an update leaves alone
  };
  /// While nothing uses the directory. Repair moves a damaged file aside if that is safe.
  enum class Deletion : std::uint8_t { kSafe, kUnsafe };
  /// What verify expects at the end of a file beside the partitions.
  enum class Checksum : std::uint8_t { kUnread, kOptional, kRequired };

  std::string_view name;  ///< a final `*` matches any rest
  Scope scope;
  Backup backup;
  Deletion deletion;
  Checksum checksum = Checksum::kUnread;
  std::string_view note = {};  ///< what verify says of a file that a healthy log does not have
};

/// Null for an unknown name, and for the `NAME.tmp` that is about to replace a file.
[[nodiscard]] const FileKind* find_file_kind(FileKind::Scope scope, std::string_view name);

/// Whether the file is of a known kind, which a backup treats in this way.
[[nodiscard]] bool has_backup_rule(FileKind::Scope scope, std::string_view name,
                                   FileKind::Backup rule);

}  // namespace spool
