#include "log/check/file_kinds.h"

#include <array>

namespace spool {

const FileKind* find_file_kind(FileKind::Scope scope, std::string_view name) {
  using enum FileKind::Scope;
  using enum FileKind::Backup;
  using enum FileKind::Deletion;
  using enum FileKind::Checksum;
  static constexpr std::string_view kReplaced = "a damaged file that repair replaced and kept";
  // The first match counts.
  static constexpr auto kKinds = std::to_array<FileKind>({
      // Topics, settings and users.
      {"spool.topics", kDirectory, kCopied, kUnsafe},  // verify reads it as the catalogue
      {"spool.configs", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.cluster-id", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.tier", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.security", kDirectory, kCopied, kUnsafe, kRequired},
      {"spool.secured", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.protection", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.defaults", kDirectory, kSkipped, kSafe, kOptional},
      // A directory that lacks it issues IDs above all earlier ones, also above those that the
      // source of a backup has issued since.
      {"spool.producer-ids", kDirectory, kSkipped, kSafe, kRequired},

      // Jobs and groups.
      {"spool.job-*", kDirectory, kSeparate, kUnsafe},
      {"spool.commits-*", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.copied-offsets", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.undo.lock", kDirectory, kSkipped, kSafe},
      {"spool.undo.*", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.history.*", kDirectory, kSeparate, kUnsafe},  // each line has its own checksum
      {"spool.kept.*", kDirectory, kSkipped, kSafe},
      {"spool.offsets", kDirectory, kSkipped, kSafe, kOptional},
      {"spool.receipts", kDirectory, kSkipped, kSafe},  // only older releases write it

      // Running processes.
      {"spool.locks", kDirectory, kUnmanaged, kSafe},
      {"spool.groups", kDirectory, kSkipped, kSafe},
      {"spool.server", kDirectory, kSkipped, kSafe, kOptional},
      {"spool.sock", kDirectory, kSkipped, kSafe},
      {"spool.held-*", kDirectory, kSkipped, kSafe},
      {"spool.reserve", kDirectory, kSkipped, kSafe},

      // Backups, restores and repairs.
      {"spool.backup", kDirectory, kSkipped, kUnsafe, kOptional},
      {"spool.restored", kDirectory, kCopied, kUnsafe, kOptional},
      {"spool.earlier", kDirectory, kSkipped, kSafe, kOptional},
      {"spool.staging", kDirectory, kUnmanaged, kSafe},
      {"spool.incoming", kDirectory, kReported, kUnsafe},
      {"spool.removed", kStaging, kSkipped, kUnsafe},
      {"spool.bad-*", kDirectory, kReported, kUnsafe, kUnread, kReplaced},

      // Cluster nodes.
      {"spool.node", kDirectory, kReported, kUnsafe, kOptional},
      {"spool.brokers", kDirectory, kSkipped, kSafe},
      {"spool.stamp", kDirectory, kReported, kUnsafe, kOptional},
      {"spool.watermarks", kDirectory, kReported, kUnsafe, kOptional},
      {"spool.quorum", kDirectory, kReported, kUnsafe, kOptional},
      {"spool.quorum.lost", kDirectory, kReported, kUnsafe, kOptional},
      {"spool.quorum-*", kDirectory, kReported, kUnsafe, kOptional},
      {"spool.security.unused", kDirectory, kReported, kUnsafe, kOptional},
      {"spool.orphans", kDirectory, kReported, kUnsafe},

      // A healthy partition.
      {"spool.state", kPartition, kSeparate, kUnsafe},
      {"spool.stable", kPartition, kSeparate, kSafe},
      {"spool.remote", kPartition, kCopied, kUnsafe},
      {"spool.remote-synced", kPartition, kCopied, kUnsafe},
      {"spool.synced", kPartition, kSkipped, kUnsafe},
      {"spool.segments", kPartition, kSkipped, kSafe},
      {"spool.times", kPartition, kSkipped, kSafe},
      {"spool.aborted", kPartition, kSkipped, kSafe},
      {"spool.due", kPartition, kSkipped, kSafe},
      {"spool.warned", kPartition, kSkipped, kSafe},  // only older releases write it

      // A partition after a failure.
      {"spool.cut-*", kPartition, kReported, kUnsafe, kUnread,
       "bytes that recovery or repair removed from the log and saved"},
      {"spool.salvaged-*", kPartition, kReported, kUnsafe, kUnread,
       "truncated bytes that repair has salvaged"},
      {"spool.bad-*", kPartition, kReported, kUnsafe, kUnread, kReplaced},
      {"spool.compare", kPartition, kSkipped, kUnsafe, kUnread,
       "a note that this replica is yet to be compared"},
      {"spool.replacement", kPartition, kSkipped, kUnsafe, kUnread,
       "the leader's batches, which the node is appending"},
      {"spool.lost", kPartition, kSkipped, kUnsafe, kUnread,
       "a note that no replica has an intact copy of some records"},
      {"spool.upkeep", kPartition, kSkipped, kSafe, kUnread,
       "the reason why the last compaction failed, or an offload"},

      // Tiered storage.
      {"spool.store", kObjectStore, kSkipped, kUnsafe},
      {"spool.deleted", kObjectStore, kSkipped, kUnsafe},
      {"spool.probe-*", kObjectStore, kSkipped, kSafe},
  });
  if (!name.starts_with("spool.") || name.ends_with(".tmp")) return nullptr;
  for (const FileKind& kind : kKinds) {
    const bool matches = kind.name.ends_with('*')
                             ? name.starts_with(kind.name.substr(0, kind.name.size() - 1))
                             : name == kind.name;
    if (matches && kind.scope == scope) return &kind;
  }
  return nullptr;
}

bool has_backup_rule(FileKind::Scope scope, std::string_view name, FileKind::Backup rule) {
  const FileKind* const kind = find_file_kind(scope, name);
  return kind != nullptr && kind->backup == rule;
}

}  // namespace spool
