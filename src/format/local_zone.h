#pragma once
/// The local time zone ($TZ), and the names of zones in text.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/reporter.h"
#include "base/result.h"
#include "runtime/last_event_times.h"

namespace spool {

/// Returns a value of TZ that means the local zone, for a job to save.
[[nodiscard]] std::string local_zone_name();

/// Returns whether two values of TZ are names of one zone, as UTC0 and GMT are, or Asia/Calcutta
/// and Asia/Kolkata.
[[nodiscard]] bool is_same_zone(std::string_view name, std::string_view other);
/// Returns the hint for a job that is refused because TZ differs from its saved zone.
[[nodiscard]] std::string saved_zone_hint(std::string_view saved);

/// Before a job with the resume file `job` reads times. Without TZ, the process takes the saved
/// zone. Otherwise TZ replaces that.
void keep_job_zone(JobZone& saved, const std::string& job, const Reporter& reporter);

/// Fails with Errc::kUsage if TZ is neither an installed zone nor a POSIX rule, which the C library
/// would take for UTC in silence. Call it where a local time is read.
[[nodiscard]] Result<void> check_local_zone();
/// Warns if TZ is a rule such as UTC+8, which is a zone in America. Call it where a local time was
/// read. Only a process's first call does any work. Any thread.
void warn_of_posix_offset(const Reporter& reporter);

/// East of UTC.
[[nodiscard]] std::int64_t local_offset_ms(TimestampMs at);

/// The local date and time with their offset, for messages.
[[nodiscard]] std::string iso_text(TimestampMs time);

/// The name such as PST or Europe/Berlin that `text` begins with; empty for any other word.
[[nodiscard]] std::string_view leading_zone_name(std::string_view text);

/// Abbreviations are ambiguous, so only those that fit the local zone are applied. Not thread-safe.
class LocalZoneNames {
 public:
  /// `time` was read as a local time, and `name` followed it, which decides a repeated hour.
  /// nullopt if the local zone had neither that name then, nor its customary offset.
  [[nodiscard]] std::optional<TimestampMs> apply(std::string_view name, TimestampMs time);

 private:
  // The last question and its answer.
  std::string name_;
  std::int64_t minute_ = -1;
  std::optional<std::int64_t> shift_ms_;
};

}  // namespace spool
