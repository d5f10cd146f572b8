#pragma once
/// Limits how many records `--stream` sends before it waits for their answers. Without --tagged, a
/// commit needs an answer to every record that was sent, so the input must pause now and then.
/// StreamScheduler owns this class and reports the events to it.
///
/// The records between two pauses are a round. The first round has one record for each running
/// command (--jobs). Rounds grow while they are answered quickly, and shrink when one takes too
/// long. The limit is 200 ms, or eight times quiet_ms() if that is longer.
///
/// When a round stays unanswered, spool tests for the cause: it allows one extra record for each
/// command, and watches what happens.
///
/// - If the command does not read the extra record yet, it is just slow. Spool goes on waiting.
/// - If the command reads the record while it still owes earlier answers, it buffers its output.
/// - If the command answers at once in two tests in a row, but still owes an answer, it lags by a
///   line or has dropped one.
///
/// Waiting does not help in the last two cases, so such a command is fed without a limit. pause()
/// is then ignored for about forty times as long as the tests took.

#include <algorithm>
#include <cstdint>

namespace spool {

/// This class has no clock and does no I/O. In all methods, `sent` counts the records sent since
/// the last commit, and `now` is the caller's time in milliseconds.
///
/// The usual cycle is begin_round(), on_answered(), and then resume() for another round or
/// restart() after a commit.
class StreamFlowControl {
 public:
  explicit StreamFlowControl(std::int64_t commands)
      : round_min_(commands), round_size_(commands), allowed_(commands) {}

  /// Returns the limit on the records sent since the last commit; INT64_MAX means none.
  [[nodiscard]] std::int64_t allowed() const { return allowed_; }
  /// Returns whether rounds have grown so large that wider pipes pay off.
  [[nodiscard]] bool is_fast() const { return round_size_ >= kFastRound; }
  /// Returns how long the command may be silent before on_stalled() is due. Each test doubles it.
  [[nodiscard]] std::int64_t patience_ms() const { return patience_ms_; }
  /// Returns how long to wait between the last answer and a commit, in case the command prints more
  /// lines than it got records. That is twice the time of one record, plus a margin that shrinks
  /// after the third commit.
  [[nodiscard]] std::int64_t quiet_ms() const {
    return std::min(kQuietMsMax, 2 * record_ms_ + (commits_ < kTrustedCommits ? kFirstQuietMs : 1));
  }

  /// Stops the input, so that the answers can catch up for a commit: lowers allowed() to `sent`. It
  /// does nothing during a test, or while the command is fed without a limit.
  void pause(std::int64_t sent, std::int64_t now) {
    if (now >= unpaused_until_ && !testing_) allowed_ = std::min(allowed_, sent);
  }
  /// Ends a round in which all `sent` records were answered, and sizes the next round. Rounds grow
  /// only if `full` is true, which means that more records were waiting. It also ends any test, and
  /// lets pause() work again.
  void on_answered(std::int64_t sent, bool full, std::int64_t now) {
    if (sent == round_begin_) return;
    const std::int64_t took = now - round_begin_ms_;
    record_ms_ = took * round_min_ / (sent - round_begin_);
    const std::int64_t most_ms = std::max(kRoundMs, kPausesPerRound * quiet_ms());
    if (full && took < most_ms / 4) {
      round_size_ = std::min(4 * round_size_, kRoundMax);
    } else if (full && took < most_ms / 2 && most_ms > kRoundMs) {
      round_size_ = std::min(2 * round_size_, kRoundMax);
    }
    if (took > most_ms)
      round_size_ = std::max(round_min_, (sent - round_begin_) * most_ms / took / 2);
    round_begin_ = sent;
    testing_ = false;
    unpaused_until_ = 0;
  }
  /// Allows one more round after `sent` records.
  void resume(std::int64_t sent) { allowed_ = sent + round_size_; }
  /// Starts timing a round. Call it when a record is sent while no answer is owed.
  void begin_round(std::int64_t now) { round_begin_ms_ = now; }
  /// Starts a test, or evaluates the last one. Call it when the command has read all its input and
  /// stays silent. `reads_ahead` says that the command has read the extra record of the last test
  /// while it owed an earlier answer. `last_answer_ms` is the time of its latest answer.
  void on_stalled(std::int64_t sent, bool reads_ahead, std::int64_t last_answer_ms,
                  std::int64_t now) {
    const bool at_once =
        testing_ && last_answer_ms >= tested_ms_ && last_answer_ms - tested_ms_ < patience_ms_ / 8;
    prompt_tests_ = at_once ? prompt_tests_ + 1 : 0;
    tested_ms_ = now;
    testing_ = !(testing_ && (reads_ahead || prompt_tests_ >= 2));
    allowed_ = testing_ ? sent + round_min_ : INT64_MAX;
    if (!testing_) unpaused_until_ = now + kUnpausedFactor * 2 * patience_ms_;
    patience_ms_ = std::min(2 * patience_ms_, kPatienceMsMax);
  }
  /// Resets patience_ms() for a new command, about which earlier tests say nothing.
  void reset_patience() { patience_ms_ = kFirstPatienceMs; }
  /// Sets the counts back to zero, and allows one round. `committed` is true after a commit, and
  /// false for a new command. The round size stays.
  void restart(bool committed) {
    commits_ += committed ? 1 : 0;
    round_begin_ = unpaused_until_ = 0;
    testing_ = false;
    resume(0);
  }

 private:
  static constexpr std::int64_t kRoundMs = 200;
  static constexpr std::int64_t kPausesPerRound = 8;
  static constexpr std::int64_t kRoundMax = 1 << 20;
  static constexpr std::int64_t kFastRound = 4096;
  static constexpr std::int64_t kUnpausedFactor = 40;
  static constexpr std::int64_t kFirstPatienceMs = 10;
  static constexpr std::int64_t kPatienceMsMax = 3'600'000;
  static constexpr std::int64_t kFirstQuietMs = 20;
  static constexpr std::int64_t kQuietMsMax = 250;
  static constexpr std::int64_t kTrustedCommits = 3;

  const std::int64_t round_min_;  ///< This equals the number of commands.
  std::int64_t round_size_;
  std::int64_t allowed_;
  std::int64_t round_begin_ = 0;  ///< This counts the records sent before this round.
  std::int64_t round_begin_ms_ = 0;
  /// This is the time that one command took per record in the last round.
  std::int64_t record_ms_ = 0;
  std::int64_t patience_ms_ = kFirstPatienceMs;
  std::int64_t unpaused_until_ = 0;  ///< Before this time, pause() does nothing.
  std::int64_t commits_ = 0;
  std::int64_t tested_ms_ = 0;  ///< This is the time of the last on_stalled().
  int prompt_tests_ = 0;        ///< This counts the tests in a row that were answered at once.
  bool testing_ = false;
};

}  // namespace spool
