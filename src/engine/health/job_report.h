#pragma once
/// What a job with --name says about itself; spool-monitoring(7) has the JSON form.
///
/// A report has no command line and no output of a program.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace spool {

/// What follows from the command line.
struct JobDescription {
  bool follow = false;
  std::optional<std::string> group = {};
  /// Topics of the report's own directory or cluster. Other places are never valid topic names.
  std::vector<std::string> sources = {};
  std::vector<std::string> targets = {};
  std::optional<std::string> dead_letter_topic = {};

  bool operator==(const JobDescription&) const = default;
};

/// The source of a job that reads standard input.
inline constexpr const char* kStdinSource = "(stdin)";

struct JobReport {
  /// kStopped is by a signal, which says nothing about the job's health.
  enum class Run : std::uint8_t { kRunning, kSucceeded, kFailed, kStopped };

  std::string command = {};
  std::string host = {};
  JobDescription job = {};
  std::optional<std::int64_t> expect_run_ms = {};
  std::optional<std::int64_t> expect_result_ms = {};

  TimestampMs time = {};
  Run run = Run::kRunning;
  std::optional<std::int64_t> exit_status = {};
  std::string summary = "{}";  ///< the JSON object of --summary
  std::int64_t lost = 0;       ///< as in `summary`; set only by parse()
  std::int64_t retrying_ms = 0;
  std::optional<std::string> error = {};

  /// The run has done all the work that its group or resume file had left.
  bool caught_up = false;
  std::optional<std::string> refused_file = {};  ///< With -f: one that was refused and still waits.

  // These outlast a run; see carry_over().
  /// The time of the last result, or else of the first report.
  std::optional<TimestampMs> last_result = {};
  bool has_had_result = false;
  /// When a run last finished or settled a record, or else the time of the first report.
  std::optional<TimestampMs> last_activity = {};
  /// The last failure, unless a run has succeeded, caught up or had a result since.
  std::optional<TimestampMs> failed_at = {};
  std::optional<std::int64_t> failed_status = {};
  /// The time and the count of the last report that had lost offsets.
  std::optional<TimestampMs> lost_at = {};
  std::int64_t lost_offsets = 0;

  [[nodiscard]] std::string json() const;
  /// Errc::kInvalid, also for a later version.
  [[nodiscard]] static Result<JobReport> parse(std::string_view json);

  /// Completes a report that knows only its own run. Afterwards it has a `last_result` and a
  /// `last_activity`.
  void carry_over(const std::optional<JobReport>& earlier);

  bool operator==(const JobReport&) const = default;
};

/// An error as a report may have it: one printable line of limited size, without the text of a
/// pipeline's stage, which is part of the command line.
[[nodiscard]] std::string reportable_error(std::string_view text);

}  // namespace spool
