#pragma once
/// Where a partition lies and by which rules it is kept; what appenders and readers are opened
/// with.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/helpers.h"
#include "base/ids.h"
#include "base/reporter.h"
#include "base/uuid.h"
#include "io/dir_locks.h"
#include "io/file_cache.h"
#include "io/fs.h"

namespace spool {

class SegmentSource;

/// Tiered storage, from the configs remote.* and local.retention.*.
struct TierConfig {
  bool enabled = false;
  bool uploads = false;
  bool discards = false;  ///< it was turned off, and the remote segments no longer count
  std::int64_t local_ms = -1;
  std::int64_t local_bytes = -1;
};

/// The configs that the log itself obeys. Kafka's names, units and defaults.
struct LogConfig {
  std::int64_t segment_bytes = std::int64_t{1} << 30;
  std::int64_t segment_ms = std::int64_t{7} * 24 * 3600 * 1000;
  std::int64_t segment_index_bytes = 10 << 20;
  std::int64_t index_interval_bytes = 4096;
  bool append_time = false;  ///< message.timestamp.type=LogAppendTime
  bool compact = false;      ///< ours to compact when a segment ended
  /// What is older, or more, goes when a segment ends; -1: nothing, as where cleanup.policy has no
  /// delete, or the topic is not of our catalogue.
  std::int64_t retention_ms = -1;
  std::int64_t retention_bytes = -1;
  TierConfig tier = {};

  /// The active segment rolls when all its records are this old; -1: never.
  [[nodiscard]] std::int64_t idle_roll_ms() const {
    if (!tier.uploads || tier.local_ms < 0) return retention_ms;
    // A shorter time would make an object of each record of a slow topic.
    const std::int64_t local = std::max<std::int64_t>(tier.local_ms, 60'000);
    return retention_ms < 0 ? local : std::min(retention_ms, local);
  }
};

struct PartitionPlace {
  std::string dir;  ///< the partition's folder
  std::string topic;
  PartitionId partition;
  std::optional<Uuid> topic_id;  ///< what partition.metadata must say; unset: not known
  bool ours = false;   ///< of our catalogue: the folder may be made, and repaired by our rules
  bool dense = false;  ///< ours and never compacted: offsets have no gaps
  /// Other nodes have it too: they say what belongs behind a log that lost its end, and which
  /// leader epochs there are.
  bool replicated = false;
  LogConfig config;
  /// Returns the topic's current config. An Appender takes all of it before each append, and
  /// retention checks its plan against it. If empty, `config` stays in effect.
  std::function<Result<LogConfig>()> config_now = {};
  /// Asked before a missing folder is made: Errc::kDeleted when the catalogue does not have this
  /// topic id any more.
  std::function<Result<void>()> confirm;
  /// Asked before a gap between offsets counts as damage: whether the topic was allowed none until
  /// now. May be empty: it was not.
  std::function<bool()> still_dense = {};
  /// Notes in the list of topics that this one may have gaps from now on; durable on return. Takes
  /// byte `topics`. May be empty.
  std::function<Result<void>()> allow_gaps = {};
  /// Reads the list of topics: to be asked only where there is a gap.
  [[nodiscard]] bool dense_now() const { return dense && (!still_dense || still_dense()); }

  [[nodiscard]] std::string name() const { return topic + "-" + std::to_string(partition.value()); }
};

/// What every part of the log works with. Borrowed for the life of the user.
struct LogEnv {
  Fs& fs;
  Clock& clock;
  DirLocks& locks;
  std::string root;  ///< the log directory
  std::string boot_id;
  std::uint32_t file_mode = 0600;
  std::uint32_t dir_mode = 0700;
  /// Is told what was truncated, kept or is damaged, on any thread that calls the log.
  Reporter reporter;
  /// May lend a hand where much is checked; may be null.
  Helpers* helpers = nullptr;
  /// How far the check of a partition is that was not closed well: bytes, at last all of them. May
  /// be empty; from any thread that calls the log.
  std::function<void(const std::string& partition, std::int64_t done, std::int64_t total)>
      checking = {};
  /// A segment of the partition has rolled and can be compacted, or it has segments to offload.
  /// May be empty; from the thread that appended, with nothing held. Must not wait for a
  /// compaction.
  std::function<void(const LogEnv& env, const PartitionPlace& place)> compact_later = {};
  /// Asked for each batch that a look-up passes: true ends it with Errc::kCancelled. May be empty;
  /// from any thread that calls the log.
  std::function<bool()> stop = {};
  /// Without one, reading an offloaded segment fails.
  SegmentSource* segment_source = nullptr;
  std::shared_ptr<FileCache> parsed = std::make_shared<FileCache>();

  std::shared_ptr<std::atomic<std::int64_t>> side_files_damaged =
      std::make_shared<std::atomic<std::int64_t>>(0);

  /// A file that is derived from the log was found missing or wrong.
  void note_rebuilt(const std::string& path) const {
    ++*side_files_damaged;
    reporter.event("'" + path + "' is missing or damaged; rebuilding it");
  }
  /// Errc::kCancelled when `stop` says so.
  [[nodiscard]] Result<void> go_on() const {
    if (!stop || !stop()) return {};
    return fail(Errc::kCancelled, "'" + root + "': the search was stopped");
  }
};

}  // namespace spool
