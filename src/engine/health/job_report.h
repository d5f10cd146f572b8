#pragma once
/// The report that a command with --name stores about itself in the status topic, from which
/// `groups status` derives its health. A job is all runs with the same name, and only its latest
/// report is kept. ReportTracker builds reports; spool-monitoring(7) has their JSON form.
///
/// A report has neither the command line nor a program's output, because these may have secrets.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace spool {

/// What the command line says that the job reads and writes.
struct JobDescription {
  bool follow = false;  ///< The job has --follow (-f).
  std::optional<std::string> group = {};
  /// Each source or target names a topic in the directory or cluster that has the report. Anything
  /// else is described by a text that is not a valid topic name, such as "(stdin)".
  std::vector<std::string> sources = {};
  std::vector<std::string> targets = {};
  std::optional<std::string> dead_letter_topic = {};

  bool operator==(const JobDescription&) const = default;
};

/// The source of a job that reads standard input.
inline constexpr const char* kStdinSource = "(stdin)";

struct JobReport {
  /// kStopped means that a signal ended the run, which says nothing about the job's health. The
  /// values index a table of names.
  enum class Run : std::uint8_t { kRunning, kSucceeded, kFailed, kStopped };

  std::string command = {};  ///< The name of spool's command, such as "produce".
  std::string host = {};
  JobDescription job = {};
  /// --expect-run: the longest time that the job may go without a finished run or a record.
  std::optional<std::int64_t> expect_run_ms = {};
  /// --expect-result: the longest time that the job may go without a result (`last_result`).
  std::optional<std::int64_t> expect_result_ms = {};

  TimestampMs time = {};  ///< The time at which the report was made.
  Run run = Run::kRunning;
  std::optional<std::int64_t> exit_status = {};  ///< Unset while the job runs.
  std::string summary = "{}";                    ///< The JSON object of --summary.
  std::int64_t lost = 0;         ///< The count of lost offsets in `summary`. Only parse() sets it.
  std::int64_t lost_files = 0;   ///< The input files of which the run has lost text.
  std::int64_t retrying_ms = 0;  ///< How long the run has been retrying without progress.
  std::optional<std::string> error = {};  ///< The cause of the failure or of the retries.

  /// The run has worked off its backlog. It stays false for a job without a group or resume file.
  bool caught_up = false;
  /// With --follow, the path of an input file that produce cannot load until the user corrects it.
  std::optional<std::string> refused_file = {};
  /// With --from-table, the size of the log that PostgreSQL keeps for the job's replication slot.
  std::optional<std::int64_t> slot_bytes = {};

  // The remaining fields are the job's history, which carry_over() copies from run to run.

  /// The time of the last result. Here a result is a record that was written, or processed by a
  /// program. Before the first result, this is the time of the job's first report.
  std::optional<TimestampMs> last_result = {};
  bool has_had_result = false;  ///< Any run has had a result, so `last_result` is a real one.
  /// The last time that a run completed a record, or exited without being stopped by a signal.
  /// Before either has happened, this is the time of the job's first report.
  std::optional<TimestampMs> last_activity = {};
  /// The time and exit status of the last failure. They are cleared once a run has succeeded,
  /// caught up or had a result.
  std::optional<TimestampMs> failed_at = {};
  std::optional<std::int64_t> failed_status = {};
  /// The time of the last report that counted a loss, and how many offsets it counted.
  std::optional<TimestampMs> lost_at = {};
  std::int64_t lost_offsets = 0;

  [[nodiscard]] std::string json() const;
  /// Fails with Errc::kInvalid for a text that is not a report, or has another version. Fields that
  /// a report of spool 0.9.0 lacks get values that raise no false alarm.
  [[nodiscard]] static Result<JobReport> parse(std::string_view json);

  /// Fills in the job's history from this run and from `earlier`, the job's previous report if it
  /// has one. Call it before storing the report. Afterwards `last_result` and `last_activity` are
  /// set.
  void carry_over(const std::optional<JobReport>& earlier);

  bool operator==(const JobReport&) const = default;
};

/// Returns an error's text in a form that is fit for a report: its first line, made printable and
/// cut after 500 bytes. That leaves out the hints, which may quote a command with secrets.
[[nodiscard]] std::string reportable_error(std::string_view text);

}  // namespace spool
