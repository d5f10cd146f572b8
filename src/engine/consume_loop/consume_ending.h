#pragma once
/// Decides how `spool consume` ends: what its final commit covers, and which of several
/// simultaneous problems determines its exit status. Nothing here does I/O. As the
/// ConsumeLoop shuts down, it fills in a ConsumeEnding, calls plan_final_commit(), commits, leaves
/// the group, and calls decide_exit().

#include "base/reporter.h"
#include "engine/options/job_options.h"

namespace spool {

/// The facts about how a run has ended.
struct ConsumeEnding {
  Result<void> done{};       ///< This is the result of reading and processing the records.
  bool written = true;       ///< No write to stdout has failed.
  bool reader_gone = false;  ///< The downstream process has closed stdout.
  int signal = 0;            ///< This is the pending signal, or 0.
  // The rest is filled in after plan_final_commit().
  std::int64_t unread = 0;    ///< The downstream process has left this many records in the pipe.
  Result<void> committed{};   ///< This is the result of the final commit.
  Result<void> left_group{};  ///< This is the result of leaving the group.
};

/// How the last commit of a run must be made.
struct FinalCommit {
  /// Says how much `--commit end` commits. The other values of --commit ignore it.
  /// - kPrinted, after a clean run: all records that were written to stdout.
  /// - kTaken, after an interruption: the records that the downstream process has read.
  /// - kGivenUp, after a failure: only the partitions that a rebalance is taking away.
  Extent extent = Extent::kGivenUp;
  /// The commit must first wait for the downstream process to read the output. This is true for
  /// `--commit written`, and for `--commit end` after an interruption.
  bool drains_pipe = false;
  /// A signal or a closed stdout ended the run, and nothing else failed.
  bool interrupted = false;
};
/// Plans the last commit from the first four fields of `end`, and from --commit in `group`.
[[nodiscard]] FinalCommit plan_final_commit(const ConsumeEnding& end, const JobOptions& group);

/// What the command must do to exit.
enum class ConsumeExit : std::uint8_t {
  kNormal,
  kSignal,       ///< Die of the signal, silently.
  kBrokenPipe,   ///< Die of SIGPIPE, silently.
  kCancelled,    ///< Report ending_error(), then die of the signal.
  kFailed,       ///< Report ending_error().
  kWriteFailed,  ///< Report the error of stdout.
  kStalled,      ///< Report stalled_reader().
  kLeaveFailed,  ///< Report the error of `left_group`.
};
/// Returns the exit for the first of these problems, or else kNormal:
/// 1. `done` or `committed` has an error: kFailed, or kCancelled if a signal caused it.
/// 2. stdout was closed: kBrokenPipe.
/// 3. A signal is pending: kSignal. Without a group or --offsets-file, this comes before 2.
/// 4. A write has failed: kWriteFailed.
/// 5. Records are unread: kStalled.
/// 6. Leaving the group has failed: kLeaveFailed.
///
/// If the final commit has succeeded, two errors of `done` end the command silently instead:
/// - EPIPE gives kBrokenPipe, unless it came from a connection to a broker.
/// - A cancellation by a signal gives kSignal. This does not apply with --ack-fd or after a failure
///   of the user's program, since work may then be uncommitted.
[[nodiscard]] ConsumeExit decide_exit(const ConsumeEnding& end, const JobOptions& group);

/// Returns the error of `done`, or else of `committed`. One of them must have failed. With --to, a
/// full disk gets a hint on how to continue.
[[nodiscard]] Error ending_error(const ConsumeEnding& end, const JobOptions& group);
/// Returns the error for a downstream process that read nothing for `stalled_ms` at the end, so
/// that its last `unread` records are not committed.
[[nodiscard]] Diagnostic stalled_reader(std::int64_t unread, std::int64_t stalled_ms);

}  // namespace spool
