#pragma once
/// The manifest of a partition's offloaded segments, `TOPIC-P/spool.remote`; see
/// spool-formats(5). Remote and local segments may overlap, and so may those of different
/// replicas. A segment counts only up to the base offset of the next one, and local ones come last.

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "log/epochs.h"
#include "log/place.h"
#include "log/segment.h"

namespace spool {

inline constexpr const char* kRemoteLogFile = "spool.remote";
/// Identifies the manifest that the store was last brought in line with.
inline constexpr const char* kRemoteSyncedFile = "spool.remote-synced";
/// Lists the aborted transactions that have records in a segment, in the format of a .txnindex.
inline constexpr const char* kAbortedSuffix = ".aborted";
inline constexpr std::array<std::string_view, 5> kRemoteSuffixes{
    kLogSuffix, kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix, kAbortedSuffix};

struct RemoteObject {
  std::int64_t size = 0;  ///< an empty file has no object
  std::uint32_t crc = 0;
};

struct RemoteSegment {
  Offset base;
  Offset end;
  std::string folder;  ///< of its objects, relative to the store
  TimestampMs max_timestamp = kNoTimestamp;
  TimestampMs modified;
  std::int64_t batches = 0;
  std::int64_t records = 0;
  std::array<RemoteObject, kRemoteSuffixes.size()> objects{};
  std::vector<EpochStart> epochs;

  [[nodiscard]] std::int64_t bytes() const { return objects.front().size; }
  [[nodiscard]] const RemoteObject& object(std::string_view suffix) const;
  [[nodiscard]] std::string key(std::string_view suffix) const;
  /// Retention counts from this time.
  [[nodiscard]] TimestampMs newest() const {
    return max_timestamp >= TimestampMs(0) ? max_timestamp : modified;
  }
};

struct RemoteLog {
  std::int64_t revision = 0;  ///< increases by one with each change
  Offset start;               ///< the log start offset at that change
  std::vector<RemoteSegment> segments;
  std::string checksum_line;  ///< of the text that it was parsed from

  [[nodiscard]] Offset end() const { return segments.empty() ? start : segments.back().end; }
  /// Of all .log objects.
  [[nodiscard]] std::int64_t bytes() const;
  /// nullptr if no segment contains `offset`.
  [[nodiscard]] const RemoteSegment* find(Offset offset) const;
  /// The leader epochs below `local_start`, followed by `local`.
  [[nodiscard]] std::vector<EpochStart> with_epochs(const std::vector<EpochStart>& local,
                                                    Offset local_start) const;
};
using RemoteLogPtr = std::shared_ptr<const RemoteLog>;

// The lines of the file, each with its newline.
[[nodiscard]] std::string revision_line(const RemoteLog& log);
[[nodiscard]] std::string segment_line(const RemoteSegment& segment);
/// Adds the version and the checksum to such lines.
[[nodiscard]] std::string remote_log_text(std::string_view lines);
[[nodiscard]] std::string format_remote_log(const RemoteLog& log);
/// Errc::kCorrupt, or Errc::kUnsupported for a newer version.
[[nodiscard]] Result<RemoteLogPtr> parse_remote_log(std::string_view text, const std::string& path);

/// Null if the partition has no manifest. Returns `known` if the file has not changed.
[[nodiscard]] Result<RemoteLogPtr> read_remote_log(const LogEnv& env, const PartitionPlace& place,
                                                   const RemoteLogPtr& known = nullptr);
/// Durable on return. Takes the directory and the append lock.
[[nodiscard]] Result<void> write_remote_log(const LogEnv& env, const PartitionPlace& place,
                                            const RemoteLog& log);

}  // namespace spool
