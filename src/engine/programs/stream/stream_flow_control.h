#pragma once
/// How many records --stream sends before it waits for all their answers.
///
/// A command that answers at once gets growing rounds, sized to take a fraction of a second, or
/// long enough to be worth the pause before a commit. A slow one and one that buffers its output
/// both leave a round unanswered. They differ when one more record is sent: only the second reads
/// it while it still owes earlier answers. A command that lags by a line, or has dropped one,
/// answers at once each time and still owes one. These two are fed without pauses, for forty times
/// as long as the test took.

#include <algorithm>
#include <cstdint>

namespace spool {

/// Counts are since the last commit, and times are in milliseconds.
class StreamFlowControl {
 public:
  explicit StreamFlowControl(std::int64_t commands)
      : least_(commands), round_(commands), allowed_(commands) {}

  /// No more than so many are to be sent.
  [[nodiscard]] std::int64_t allowed() const { return allowed_; }
  [[nodiscard]] bool is_fast() const { return round_ >= kFastRound; }
  /// How long the command may be silent before stalled() is due.
  [[nodiscard]] std::int64_t patience_ms() const { return patience_ms_; }
  /// How long to watch for further lines after the last answer, before a commit.
  [[nodiscard]] std::int64_t quiet_ms() const {
    return std::min(kQuietMsMax, 2 * record_ms_ + (commits_ < kTrustedCommits ? kFirstQuietMs : 1));
  }

  /// Stops the input at `sent`, unless the command is being tested or fed without pauses.
  void pause(std::int64_t sent, std::int64_t now) {
    if (now >= unpaused_until_ && !testing_) allowed_ = std::min(allowed_, sent);
  }
  /// All `sent` records are answered. `full`: more were waiting.
  void answered(std::int64_t sent, bool full, std::int64_t now) {
    if (sent == round_begin_) return;
    const std::int64_t took = now - round_begin_ms_;
    record_ms_ = took * least_ / (sent - round_begin_);
    const std::int64_t most_ms = std::max(kRoundMs, kPausesPerRound * quiet_ms());
    if (full && took < most_ms / 4) {
      round_ = std::min(4 * round_, kRoundMax);
    } else if (full && took < most_ms / 2 && most_ms > kRoundMs) {
      round_ = std::min(2 * round_, kRoundMax);
    }
    if (took > most_ms) round_ = std::max(least_, (sent - round_begin_) * most_ms / took / 2);
    round_begin_ = sent;
    testing_ = false;
    unpaused_until_ = 0;
  }
  /// Allows the next round.
  void resume(std::int64_t sent) { allowed_ = sent + round_; }
  /// For the first record that is sent while all others are answered.
  void begin_round(std::int64_t now) { round_begin_ms_ = now; }
  /// The command has read all its input and is silent. `reads_ahead`: it has read a record that the
  /// last call allowed, and owes an answer from before. `heard`: the time of its last answer.
  void stalled(std::int64_t sent, bool reads_ahead, std::int64_t heard, std::int64_t now) {
    const bool at_once = testing_ && heard >= tested_ms_ && heard - tested_ms_ < patience_ms_ / 8;
    echoes_ = at_once ? echoes_ + 1 : 0;
    tested_ms_ = now;
    testing_ = !(testing_ && (reads_ahead || echoes_ >= 2));
    allowed_ = testing_ ? sent + least_ : INT64_MAX;
    if (!testing_) unpaused_until_ = now + kUnpausedFactor * 2 * patience_ms_;
    patience_ms_ = std::min(2 * patience_ms_, kPatienceMsMax);
  }
  /// Another command starts. How long the last one was tested says nothing about it.
  void forget_tests() { patience_ms_ = kFirstPatienceMs; }
  /// The counts start again.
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

  const std::int64_t least_;
  std::int64_t round_;
  std::int64_t allowed_;
  std::int64_t round_begin_ = 0;
  std::int64_t round_begin_ms_ = 0;
  std::int64_t record_ms_ = 0;
  std::int64_t patience_ms_ = kFirstPatienceMs;
  std::int64_t unpaused_until_ = 0;
  std::int64_t commits_ = 0;
  std::int64_t tested_ms_ = 0;
  int echoes_ = 0;  ///< tests in a row that were answered at once
  bool testing_ = false;
};

}  // namespace spool
