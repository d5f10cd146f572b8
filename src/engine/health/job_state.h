#pragma once
/// The state that `groups status` gives a job or a group. No I/O, and no clock.
///
/// Until a job's first activity or result, --expect-run and --expect-result count from its first
/// report. A running job without -f is judged as of its last report.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/health/job_report.h"

namespace spool {

/// The first that fits counts.
enum class JobState : std::uint8_t {
  kFailing,
  kLost,
  kLate,
  kNoResults,
  kLagging,
  kDeadLetters,
  kOk
};
inline constexpr auto kJobStateNames = std::to_array<std::string_view>(
    {"FAILING", "LOST", "LATE", "NO_RESULTS", "LAGGING", "DEAD_LETTERS", "OK"});
[[nodiscard]] inline std::string_view name_of(JobState state) {
  return kJobStateNames.at(static_cast<std::size_t>(state));
}

/// A running job that has retried for so long without progress is failing.
inline constexpr std::int64_t kFailingRetryMs = 60'000;
/// A job that should be running is late after so long without a report.
inline constexpr std::int64_t kSilentJobMs = 300'000;
/// A job's loss outlasts its next runs by so long, because checks and alert rules are slower.
inline constexpr std::int64_t kLossShownMs = 3'600'000;

/// Of all partitions of a group.
struct GroupFacts {
  std::string name;
  std::int64_t lost = 0;         ///< offsets that were deleted unread
  std::int64_t lag = 0;          ///< may be 0 if only transaction markers make it exceed the limit
  std::int64_t lag_ms = 0;       ///< the age of the oldest unread record, if that has a limit
  std::string unknown_lag = {};  ///< why the lag or the age of a partition is not known
};

/// The records of a job's dead-letter topic that no group has committed past.
struct UnreadDeadLetters {
  std::string topic;
  std::optional<std::int64_t> count;  ///< Unset if the topic cannot be read.
};

/// The options of `groups status` that set a limit.
struct StatusLimits {
  std::optional<std::int64_t> lag = {};
  std::optional<std::int64_t> lag_ms = {};
  std::optional<std::int64_t> dead_letters = {};
};

struct JobVerdict {
  JobState state = JobState::kOk;
  std::string reason = {};  ///< empty if it is OK
};

/// `report` is null for a group without a named job, `group` for a job without a group, and
/// `letters` if there is no dead-letter topic or no limit for it.
[[nodiscard]] JobVerdict job_state(const JobReport* report, const GroupFacts* group,
                                   const UnreadDeadLetters* letters, const StatusLimits& limits,
                                   TimestampMs now);

/// The same words for `groups status` and `groups describe`.
[[nodiscard]] std::string describe_unread_loss(std::string_view group, std::int64_t offsets);

}  // namespace spool
