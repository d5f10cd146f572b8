#pragma once
/// Decides which state `groups status` shows for a job with --name or a consumer group. The caller
/// gathers the facts and gives the time, so this code does no I/O.
///
/// A job misses --expect-run if its last activity (a completed record or a finished run) is too
/// long ago. It misses --expect-result if its last written or processed record is too long ago. If
/// it has never had one, the time counts from its first report. For a running job, the time counts
/// only up to its last report, because the job may have worked since.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/health/job_report.h"

namespace spool {

/// If several states apply, the first in this order is shown.
enum class JobState : std::uint8_t {
  /// The job has failed and not recovered, has retried for kFailingRetryMs, or waits for the user
  /// to correct an input file.
  kFailing,
  kLost,  ///< Offsets were deleted before the group read them, or the job has counted a loss.
  /// One of these holds:
  /// - The job has missed --expect-run. A running job that waits for input (with --follow or on
  ///   stdin) is exempt.
  /// - The job has --follow or last reported that it runs, but has been silent for kSilentJobMs.
  kLate,
  kNoResults,    ///< The job has missed --expect-result.
  kLagging,      ///< The group exceeds a limit on its lag, or that limit cannot be checked.
  kDeadLetters,  ///< The unread dead letters exceed their limit, or cannot be counted.
  kOk
};
inline constexpr auto kJobStateNames = std::to_array<std::string_view>(
    {"FAILING", "LOST", "LATE", "NO_RESULTS", "LAGGING", "DEAD_LETTERS", "OK"});
[[nodiscard]] inline std::string_view name_of(JobState state) {
  return kJobStateNames.at(static_cast<std::size_t>(state));
}

/// A running job that has retried for this long without progress is failing.
inline constexpr std::int64_t kFailingRetryMs = 60'000;
/// A job that should be running is late after this long without a report.
inline constexpr std::int64_t kSilentJobMs = 300'000;
/// A job stays kLost for this long after its last report with a loss, even if later runs lose
/// nothing. Checks and alert rules may run less often than the job, and would otherwise miss it.
inline constexpr std::int64_t kLossReportedMs = 3'600'000;

/// The facts about a consumer group, over all of its partitions.
struct GroupFacts {
  std::string name;
  std::int64_t lost = 0;  ///< The number of offsets that were deleted unread.
  /// The total lag. The caller may give 0 if only transaction markers put the lag over its limit.
  std::int64_t lag = 0;
  /// The age of the oldest unread record, or 0 if StatusLimits::lag_ms is unset.
  std::int64_t lag_ms = 0;
  std::string unknown_lag = {};  ///< Says why a partition's lag or age is not known, or is empty.
};

/// The records of a job's dead-letter topic that no group has committed past.
struct UnreadDeadLetters {
  std::string topic;
  std::optional<std::int64_t> count;  ///< Unset if the topic cannot be read.
  /// Says which permission is missing for an exact count, or is empty. `count` may then be too
  /// high.
  std::string denied = {};
};

/// The options of `groups status` that set a limit. A value that equals its limit is healthy.
struct StatusLimits {
  std::optional<std::int64_t> lag = {};           ///< The limit on GroupFacts::lag.
  std::optional<std::int64_t> lag_ms = {};        ///< The limit on the oldest unread record's age.
  std::optional<std::int64_t> dead_letters = {};  ///< The limit on unread dead letters, or 0.
};

struct JobVerdict {
  JobState state = JobState::kOk;
  std::string reason = {};  ///< Explains the state to the user. It is empty for kOk.
};

/// Returns the state at the time `now`. Each pointer may be null:
/// - `report`, for a group without a named job;
/// - `group`, for a job without a group;
/// - `dead_letters`, if there is no dead-letter topic.
[[nodiscard]] JobVerdict job_state(const JobReport* report, const GroupFacts* group,
                                   const UnreadDeadLetters* dead_letters,
                                   const StatusLimits& limits, TimestampMs now);

/// Returns the message that `offsets` offsets were deleted before the group read them. `groups
/// status` and `groups describe` both print it.
[[nodiscard]] std::string describe_unread_loss(std::string_view group, std::int64_t offsets);

}  // namespace spool
