#pragma once
/// Decides how many records the next run of `--stream` gets. A run lasts from the start of the
/// command to its exit. StreamRunner reports how each run ended, and reads trial() and lifetime().
///
/// A normal run gets records for as long as they come. A trial is a run in which one command gets a
/// fixed number of records, after which its input is closed. Runs are limited for three reasons:
///
/// - Verifying. Without --tagged, nothing is committed until the command has proved that it prints
///   one line for each record. That proof needs a run that ends, so with --follow the first run is
///   a short trial.
/// - Searching. After a failure, ever smaller trials find the record that fails alone.
/// - Early exits. A command such as `head -n 100` exits by itself with records unanswered. Later
///   runs get only as many records as it answered.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

namespace spool {

/// This class is a state machine without I/O, for one thread.
class StreamRunLimit {
 public:
  /// The most records in a run with --follow, until the command is verified().
  static constexpr std::int64_t kFirstTrial = 16;

  StreamRunLimit(bool tagged, bool follows) : follows_(follows), verified_(tagged) {}

  /// Returns the number of records of the next run if it is a trial, or else nullopt.
  [[nodiscard]] std::optional<std::int64_t> trial() const {
    return verified_ || !follows_ ? trial_ : std::min(trial_.value_or(kFirstTrial), kFirstTrial);
  }
  /// Returns after how many records the input of a normal run is closed. That is INT64_MAX until
  /// the command has exited early.
  [[nodiscard]] std::int64_t lifetime() const { return lifetime_; }
  /// Returns whether the command is known to print one line for each record.
  [[nodiscard]] bool verified() const { return verified_; }
  /// Returns whether trials are looking for a failing record.
  [[nodiscard]] bool searching() const { return suspects_ > 0; }

  /// Handles a run that answered all its `sent` records and ended. That verifies the command,
  /// unless `sent` is 0 or no record has `reached_command`. During a search, the next trial gets:
  /// - one record, if this trial repeated the records that were answered before the failure,
  ///   because the record after them is the likely cause;
  /// - otherwise half of the records that may still contain the failing one.
  void on_success(std::int64_t sent, bool reached_command = true) {
    verified_ = verified_ || (sent > 0 && reached_command);
    suspects_ = sent == 0 ? 0 : std::max<std::int64_t>(suspects_ - sent, 0);
    trial_.reset();
    if (suspects_ > 0) trial_ = is_prefix_ ? 1 : (suspects_ + 1) / 2;
    is_prefix_ = stays_open_ = just_exited_early_ = false;
    // The command may have exited because of its age, and may get further next time.
    if (lifetime_ != kEndless && ++runs_completed_ % kRunsPerGrowth == 0)
      lifetime_ = lifetime_ > kEndless / 2 ? kEndless : 2 * lifetime_;
  }
  /// Starts or narrows a search, after a run has failed with several records uncommitted. Since the
  /// last commit, the command got `sent` records and answered the first `answered`. With `sent` =
  /// 100, for example, the next trial gets:
  ///
  /// - the first 30 records, if `answered` is 30;
  /// - one record, if `answered` is 0 and the search is new;
  /// - 50 records, if `answered` is 100, or is 0 during a search.
  void on_failure(std::int64_t sent, std::int64_t answered) {
    is_prefix_ = answered > 0 && answered < sent;
    trial_ = is_prefix_ ? answered : answered == 0 && !searching() ? 1 : sent / 2;
    suspects_ = sent;
  }
  /// Starts a search of one partition, with a trial of its next `records` records. Use it in place
  /// of on_failure() if the failed run had records of several partitions. The trial may succeed,
  /// because the failing record may be in another partition.
  void search_among(std::int64_t records) {
    trial_ = suspects_ = records;
    is_prefix_ = false;
  }
  /// Handles a run that read all its `sent` records and succeeded, but gave too few answers. The
  /// command has either dropped records or exited early. To find out which, the same records become
  /// a trial whose input stays open: if the command still exits, it exits early.
  ///
  /// Returns true if that trial is to be run. Returns false if it was run already, so the command
  /// drops records and the caller must fail.
  [[nodiscard]] bool on_missing_answers(std::int64_t sent) {
    trial_ = sent;
    return !std::exchange(stays_open_, true);
  }
  /// Returns whether the next run is a trial whose input stays open; see on_missing_answers().
  [[nodiscard]] bool stays_open() const { return stays_open_; }
  /// Returns whether the command has exited early, so that runs have a lifetime().
  [[nodiscard]] bool exits_early() const { return lifetime_ != kEndless; }
  /// Handles a command that exited by itself with records unanswered, and ends any search.
  /// - `run_answers` counts all answers of the run, and becomes the lifetime().
  /// - `answered` counts the answers since the last commit. The next run is a trial of that many
  ///   records, to check that the command answers them all.
  ///
  /// Both numbers are halved if no run has succeeded since the previous early exit.
  void on_early_exit(std::int64_t answered, std::int64_t run_answers) {
    stop_searching();
    const std::int64_t share = std::exchange(just_exited_early_, true) ? 2 : 1;
    if (answered > 0) trial_ = (answered + share - 1) / share;
    if (run_answers == 0) trial_ = 1;
    lifetime_ = std::max<std::int64_t>(run_answers / share, 1);
    runs_completed_ = 0;
  }
  /// Makes the next run a trial of at most `records`.
  void limit(std::int64_t records) { trial_ = std::min(trial_.value_or(records), records); }
  void stop_searching() {
    trial_.reset();
    suspects_ = 0;
    stays_open_ = false;
  }
  /// Makes verified() true, for a caller that has checked the command in another way.
  void set_verified() { verified_ = true; }

 private:
  static constexpr std::int64_t kEndless = INT64_MAX;
  /// The lifetime doubles after this many successful runs.
  static constexpr std::int64_t kRunsPerGrowth = 32;

  const bool follows_;
  bool verified_;
  std::optional<std::int64_t> trial_;
  std::int64_t suspects_ = 0;  ///< The failing record is among this many of the next records.
  /// The trial repeats the records that were answered before a failure.
  bool is_prefix_ = false;
  bool stays_open_ = false;
  bool just_exited_early_ = false;
  std::int64_t lifetime_ = kEndless;
  /// This counts the successful runs since the last early exit.
  std::int64_t runs_completed_ = 0;
};

}  // namespace spool
