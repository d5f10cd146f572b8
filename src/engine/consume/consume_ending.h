#pragma once
/// Decides how consume ends: what its final commit covers, and which of several simultaneous
/// problems determines its exit status. Nothing here does I/O: the command collects the facts as it
/// shuts down, and applies the answers.

#include "base/reporter.h"
#include "engine/consume/group_options.h"

namespace spool {

struct ConsumeEnding {
  Result<void> done{};       ///< of reading and processing
  bool written = true;       ///< no write to stdout has failed
  bool reader_gone = false;  ///< the downstream process has closed stdout
  int signal = 0;            ///< pending, or 0
  // Known only after plan_final_commit().
  std::int64_t unread = 0;  ///< records left in the pipe
  Result<void> committed{};
  Result<void> left_group{};
};

struct FinalCommit {
  Extent extent = Extent::kGivenUp;
  bool drains_pipe = false;  ///< first wait for the downstream process to read the output
  bool interrupted = false;  ///< by a signal or a closed stdout, without another failure
};
[[nodiscard]] FinalCommit plan_final_commit(const ConsumeEnding& end, const GroupOptions& group);

enum class ConsumeExit : std::uint8_t {
  kNormal,
  kSignal,       ///< die of the signal, silently
  kBrokenPipe,   ///< die of SIGPIPE, silently
  kCancelled,    ///< report ending_error(), then die of the signal
  kFailed,       ///< report ending_error()
  kWriteFailed,  ///< report the error of stdout
  kStalled,      ///< report stalled_reader()
  kLeaveFailed,  ///< report the error of `left_group`
};
[[nodiscard]] ConsumeExit decide_exit(const ConsumeEnding& end, const GroupOptions& group);

/// The error of `done`, or else of `committed`. One of them must have failed.
[[nodiscard]] Error ending_error(const ConsumeEnding& end, const GroupOptions& group);
[[nodiscard]] Diagnostic stalled_reader(std::int64_t unread, std::int64_t stalled_ms);

}  // namespace spool
