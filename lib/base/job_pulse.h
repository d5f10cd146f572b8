#pragma once
/// What the reports of a job with --name need to know, besides its counts. A process is one job, so
/// any layer and any thread may add to it. Until watch() is called, nothing is recorded.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace spool::job_pulse {

/// What is tried again. That decides what ends a series of retries.
enum class Retry : std::uint8_t {
  kProgram,     ///< ended by progress, or by catching up
  kConnection,  ///< ended by progress, or by kStalledMs without a further failure
  kRestart,     ///< ended only by on_restarts_over(), because an attempt's counts are provisional
};

/// An attempt has failed for the reason `why`, and the next one follows in `pause_ms`.
void on_retry(Retry kind, std::string_view why, std::int64_t pause_ms = 0);
void on_restarts_over();
/// The job has done all the work that it knows of.
void on_caught_up();
/// With -f: the path of a file that was refused and still waits, or nullopt if there is none.
void set_refused_file(std::optional<std::string> path);
/// --timeout ends the job, because no input has come.
void on_idle_timeout();
void on_error(std::string_view text);

struct Reading {
  bool has_caught_up = false;
  bool idle_timeout = false;
  bool restarting = false;
  std::optional<std::string> refused_file = {};
  std::optional<std::int64_t> retrying_ms = {};  ///< of the longest series
  std::string retry_cause = {};                  ///< its latest
  /// The first since the last reading. Those that follow an error usually describe its effects.
  std::string error = {};
};

/// Starts afresh.
void watch();
[[nodiscard]] bool is_watched();
/// `progress`: records were written, processed or dead-lettered since the last reading.
/// `now_ms` is of the steady clock.
[[nodiscard]] Reading read(bool progress, std::int64_t now_ms);

}  // namespace spool::job_pulse
