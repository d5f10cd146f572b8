#pragma once
/// A follower that cannot trust its log reads the leader's from the start, by ordinary replica
/// fetches. It does so on a copy of its directory, and when it has missed purged tombstones.
///
///     kComparing --> kStaging --> kInstalling
///
/// Invariants:
///
/// 1. It joins no ISR meanwhile. The leader does not count its fetches, and for the sake of older
///    leaders they stay below the high watermark.
/// 2. Its log is truncated only when the replacement is on disk up to the high watermark.
/// 3. A restart loses no state that matters: kCompareFile and kReplacementFile outlive it.

#include <cstdint>

#include "base/ids.h"

namespace spool::broker {

/// An empty file in the folder of a replica that has yet to be compared.
inline constexpr const char* kCompareFile = "spool.compare";
/// The leader's batches while they are being fetched, and once the log was truncated for them.
inline constexpr const char* kStagedFile = "spool.replacement.tmp";
inline constexpr const char* kReplacementFile = "spool.replacement";

/// In place of ReplicaAsk::start. Leaders of any version answer such a fetch at once.
inline constexpr Offset kStartOfCopy{-1};
inline constexpr Offset kStartAfterPurge{-2};

struct Resync {
  enum class Phase : std::uint8_t {
    kComparing,   ///< the log has all that the leader has below `next`
    kStaging,     ///< kStagedFile has the leader's batches from `from` to `next`
    kInstalling,  ///< the log was truncated, and has kReplacementFile up to `position`
  };
  enum class Cause : std::uint8_t {
    kCopy,    ///< the log is replaced from its first difference, and the old records are saved
    kPurged,  ///< the whole log is replaced
  };
  Phase phase = Phase::kComparing;
  Cause cause = Cause::kCopy;
  Offset from{0};
  Offset next{0};  ///< the fetch offset
  Epoch last{-1};  ///< the leader epoch of the batch before it
  std::int64_t position = 0;
  std::int64_t retry_ms = 0;      ///< no fetch before this time, after the disk was full
  bool needs_compaction = false;  ///< the log has records that the leader has compacted away
};

}  // namespace spool::broker
