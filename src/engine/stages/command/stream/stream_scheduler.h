#pragma once
/// Decides when `--stream` pauses the command's input, commits, closes the input, or stops the
/// command. StreamRunner calls decide() after each exchange with the command, and carries out the
/// step. An answer is the command's output line for one record.
///
/// Without --tagged, spool commits only when it has as many answers as it sent records, and no
/// surplus line has followed for a moment. With --tagged, the answers so far can be committed at
/// any time.
///
/// Without --tagged, a line that the command prints at startup would shift all results. So before
/// the first commit, spool verifies the command: it closes the input, and counts the output lines
/// to their end.
///
/// The input is also closed when the command withholds answers that a commit needs, because a
/// command that buffers its output prints it when it exits. StreamRunner then starts a new one.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/reporter.h"
#include "engine/stages/command/stream/stream_flow_control.h"

namespace spool {

/// This class is for one thread. It has no clock, and its only effect is to report a silent
/// command. `now` is the caller's time in milliseconds. Call begin_run() whenever a command starts,
/// and on_commit() after each commit.
class StreamScheduler {
 public:
  struct Rules {
    std::int64_t commands = 1;  ///< The number of parallel commands (--jobs).
    bool tagged = false;
    bool follows = false;  ///< The input may pause for long: --follow, or standard input.
    /// The command may stay silent for this long (--exec-timeout).
    std::optional<std::int64_t> timeout_ms;
    std::int64_t linger_ms = 0;  ///< This is the value of --linger.
    Reporter reporter;
  };
  enum class State : std::uint8_t {
    kOwing,     ///< Some records are unanswered.
    kAnswered,  ///< All records are answered.
    kClosed,    ///< The input is closed. Only begin_run() leaves this state.
  };
  /// This is what the runner observes. Counts are since the last commit.
  struct StreamStatus {
    /// This counts the sent records, and those that bypass the command as dead letters.
    std::int64_t accepted = 0;
    std::int64_t sent = 0;
    std::int64_t answered = 0;
    /// Spool is reading answers. False while standard output is congested; the command is then not
    /// blamed for its silence.
    bool reads = true;
    bool has_read_all = true;  ///< The command has read all that it was sent.
    bool has_room = true;      ///< Spool could accept more records before the commit.
    bool has_input = false;    ///< A record is waiting to be sent.
    /// The run is a trial, which gets a fixed number of records. Without --tagged, a trial commits
    /// only at its end.
    bool is_trial = false;
    bool verified = true;   ///< The command is known to print one line for each record.
    bool must_end = false;  ///< The run gets no more records, so its input is to be closed.
    /// Closing the input is delayed, to see whether a command that owes answers exits by itself.
    bool stays_open = false;
    /// A rebalance is waiting for a partition that has uncommitted records.
    bool revoked = false;
    bool input_blocked = false;  ///< No further record can be sent until there is a commit.
    bool delivered = true;       ///< The reader of standard output has read all results.
    /// This is the time until the commit policy wants a commit.
    std::int64_t commit_wait_ms = 0;
    /// Returns whether the command has read further input while it owes an earlier answer, which
    /// shows that it buffers its output. It is called only while a silent command is tested for
    /// that.
    std::function<bool()> reads_ahead = {};
  };
  enum class Step : std::uint8_t {
    kWait,
    kCommit,   ///< Commit what is answered.
    kClose,    ///< Close the command's input.
    kTimeOut,  ///< Stop the command, which counts as its failure.
    kYield,    ///< Commit what is answered, and drop the run.
    /// Run the command without input, to check that it prints nothing at startup. This verifies a
    /// command that does not exit when its input is closed.
    kProbe,
  };

  explicit StreamScheduler(Rules rules) : rules_(std::move(rules)), flow_(rules_.commands) {}

  /// Returns what to do now, and updates state() and allowed().
  [[nodiscard]] Step decide(const StreamStatus& status, std::int64_t now);
  [[nodiscard]] State state() const { return state_; }
  /// Returns the limit on the records sent since the last commit. With tags there is none.
  [[nodiscard]] std::int64_t allowed() const { return rules_.tagged ? INT64_MAX : flow_.allowed(); }
  /// Returns whether the command answers so fast that wider pipes pay off.
  [[nodiscard]] bool is_fast() const { return flow_.is_fast(); }
  /// Returns whether all records are answered and could be committed, whether or not that is due.
  [[nodiscard]] bool is_committable(const StreamStatus& status, std::int64_t now) const;
  /// Returns how long the caller may wait before it calls decide() again: at most 50 ms. `sent` is
  /// as in StreamStatus.
  [[nodiscard]] std::int64_t wait_ms(std::int64_t sent, std::int64_t now) const;

  void begin_run(std::int64_t now);
  /// Starts timing the wait for answers. Call it when a record is sent while no answer is owed.
  void begin_round(std::int64_t now) { flow_.begin_round(silent_since_ms_ = now); }
  /// Starts timing a window. Call it for the first record that is accepted after a commit.
  void begin_window(std::int64_t now) { window_ms_ = now; }
  /// Restarts the timing of the command's silence, because it has answered or had no chance to.
  void restart_silence(std::int64_t now);
  void on_commit(std::int64_t now);

 private:
  void warn_of_silence(const StreamStatus& status, std::int64_t now);
  [[nodiscard]] bool is_overdue(const StreamStatus& status, std::int64_t now) const;
  [[nodiscard]] bool must_close(const StreamStatus& status, std::int64_t now) const;
  [[nodiscard]] Step decide_closed(const StreamStatus& status, std::int64_t now);
  [[nodiscard]] Step decide_tagged(const StreamStatus& status, std::int64_t now) const;
  void test_for_buffering(const StreamStatus& status, std::int64_t now);
  [[nodiscard]] Step decide_answered(const StreamStatus& status, std::int64_t now);

  const Rules rules_;
  StreamFlowControl flow_;
  State state_ = State::kAnswered;
  std::int64_t window_ms_ = 0;  ///< This is when the uncommitted records began.
  std::int64_t commit_ms_ = 0;  ///< No commit is wanted before this time.
  /// This is the time of the last answer, or of the round's start.
  std::int64_t silent_since_ms_ = 0;
  /// This is the longest wait for an answer in any run.
  std::int64_t longest_silence_ms_ = 0;
  /// This is when input was last unread, or the last test began.
  std::int64_t stalled_ms_ = 0;
  std::optional<std::int64_t> revoked_ms_;  ///< This is when the group began to wait.
  bool warned_of_silence_ = false;
  bool reported_unread_ = false;
  bool reported_lingering_ = false;
};

}  // namespace spool
