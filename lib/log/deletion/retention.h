#pragma once
/// Retention: whole segments go from the front of the log, by Kafka's rules, and the last one never
/// does. An appender that ended a segment calls it, and so does `topics compact`; nobody waits for
/// it, and no daemon is needed.
///
/// By size: the oldest goes while what is left without it is still retention.bytes, and while the
/// log would grow beyond kSizeSlack over that before its segment ends. So a log is never much
/// larger than asked for, also with few large batches. But a large segment, which began before
/// there was such a limit, stays as long as a part of it is needed; see deletion.h.
/// By age: the oldest goes when its newest record is older than retention.ms. What the time index
/// says is a hint: a segment goes only when all its headers were looked at. Where no record has a
/// time, its file's last change counts.

#include <cstdint>
#include <limits>
#include <span>

#include "base/result.h"
#include "log/place.h"

namespace spool {

/// How many segments, from the first on, the size rule takes. `sizes` are those of all .log files
/// but the one that is appended to, which may grow to `growth`.
[[nodiscard]] std::size_t over_size(std::span<const std::int64_t> sizes,
                                    std::int64_t retention_bytes, std::int64_t growth);

/// A log may have this part of retention.bytes more, 1/16; its indexes come on top, about 1/200.
inline constexpr std::int64_t kSizeSlack = 16;

/// The size of segments that lets the rule above keep close to retention.bytes: a 40th of it, at
/// least 64 KiB, and no more than `segment_bytes`.
[[nodiscard]] std::int64_t segment_bytes_for(std::int64_t segment_bytes,
                                             std::int64_t retention_bytes);

/// The span of a segment that lets records go soon after their retention.ms: a tenth of it, at
/// least a minute, where segments would span more than all of it.
[[nodiscard]] std::int64_t segment_ms_for(std::int64_t segment_ms, std::int64_t retention_ms);

/// Whether the segment that is appended to holds records, all older than `age_ms` (-1: never).
[[nodiscard]] Result<bool> active_segment_older(const LogEnv& env, const PartitionPlace& place,
                                                std::int64_t age_ms);

/// Ends the segment that is appended to when all that it holds is beyond retention.ms, so that it
/// can go too.
[[nodiscard]] Result<void> end_if_expired(const LogEnv& env, const PartitionPlace& place);

/// Whether each record of a segment is older than `cutoff`, by the headers of the batches; what
/// does not read decides nothing. Where none has a time, and where they are of an older format, the
/// file itself has to be older. Takes no lock.
[[nodiscard]] Result<bool> segment_older(const LogEnv& env, const PartitionPlace& place,
                                         Offset base, TimestampMs cutoff);

/// The log up to where no other replica has a say any more: a segment that reaches behind it stays,
/// however old or large the log is.
inline constexpr Offset kAllAgreed{std::numeric_limits<std::int64_t>::max()};

/// For a replica, whose log start offset moves only when a majority of the replicas agrees. Local
/// copies of offloaded segments still expire.
inline constexpr Offset kNoneAgreed{0};

struct Expired {
  std::int64_t segments = 0;
  std::int64_t bytes = 0;  ///< of their .log files
};

/// Removes what the size rule takes before the next segment begins, which will grow to `growth`: of
/// all segments but one that is empty. Needs the append byte; the folder's sync is the caller's.
/// It plans by `place.config`, which the Appender renews as a whole before each append.
[[nodiscard]] Result<Expired> expire_by_size(const LogEnv& env, const PartitionPlace& place,
                                             std::int64_t growth, Offset agreed = kAllAgreed);

/// Removes what is older than retention.ms, and what is over retention.bytes. Takes the directory
/// and the append byte, for as long as removing takes; reads before that. Durable on return.
/// Errc::kDeleted when the topic was deleted or made again.
[[nodiscard]] Result<Expired> expire(const LogEnv& env, const PartitionPlace& place,
                                     Offset agreed = kAllAgreed);

/// The log start offset that expire() would leave, or 0 if it would not move. Takes no lock.
[[nodiscard]] Result<Offset> expired_below(const LogEnv& env, const PartitionPlace& place,
                                           Offset agreed);

}  // namespace spool
