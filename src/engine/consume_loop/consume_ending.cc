#include "engine/consume_loop/consume_ending.h"

#include <cerrno>

#include <fmt/format.h>

namespace spool {

FinalCommit plan_final_commit(const ConsumeEnding& end, const JobOptions& group) {
  const bool failed = !end.done && end.done.error().code != Errc::kCancelled;
  const bool interrupted = !failed && (end.reader_gone || end.signal != 0);
  const Extent extent = extent_at_end(end.done && end.written, interrupted);
  const bool commits_taken = group.commit != CommitRule::kEnd || extent == Extent::kTaken;
  return {extent, group.commits_printed() && commits_taken, interrupted};
}

ConsumeExit decide_exit(const ConsumeEnding& end, const JobOptions& group) {
  if (!end.done || !end.committed) {
    const Error error = ending_error(end, group);
    const bool cancelled = end.signal != 0 && error.code == Errc::kCancelled;
    // A look-up that a signal ended needs no message; uncommitted work does.
    if (cancelled && end.committed && error.cause != Cause::kProgramFailed && !group.ack_fd)
      return ConsumeExit::kSignal;
    // A connection to a broker can fail with EPIPE too.
    if (end.committed && error.sys_errno == EPIPE && error.cause != Cause::kDisconnected)
      return ConsumeExit::kBrokenPipe;
    return cancelled ? ConsumeExit::kCancelled : ConsumeExit::kFailed;
  }
  if (end.reader_gone && (end.signal == 0 || group.commits())) return ConsumeExit::kBrokenPipe;
  if (end.signal != 0) return ConsumeExit::kSignal;
  if (!end.written) return ConsumeExit::kWriteFailed;
  if (end.unread > 0) return ConsumeExit::kStalled;
  return end.left_group ? ConsumeExit::kNormal : ConsumeExit::kLeaveFailed;
}

Error ending_error(const ConsumeEnding& end, const JobOptions& group) {
  Error error = end.done ? end.committed.error() : end.done.error();
  if (error.code == Errc::kNoSpace && group.to && error.hints.empty())
    error.hints.emplace_back(
        "committed results are stored; free some space and run the same command again for the "
        "rest");
  return error;
}

Diagnostic stalled_reader(std::int64_t unread, std::int64_t stalled_ms) {
  return {Level::kError,
          fmt::format(
              "the downstream process read nothing for {} s: the last {} record{} not committed",
              stalled_ms / 1000, unread, unread == 1 ? " is" : "s are"),
          {"use --commit end to commit all written records"}};
}

}  // namespace spool
