#pragma once
/// Decides when a run of --stream pauses its input, commits, closes its input or is stopped. It has
/// no clock and no effects: the caller says what it sees and when, and does what it is told.
///
/// Without tags, a window is committed only when it has as many output lines as records. A line
/// that the command prints at startup would shift all results, so the command's output is counted
/// and the command is restarted before its first commit.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/reporter.h"
#include "engine/programs/stream/stream_flow_control.h"

namespace spool {

class StreamScheduler {
 public:
  struct Rules {
    std::int64_t commands = 1;
    bool tagged = false;
    bool follows = false;
    std::optional<std::int64_t> timeout_ms;
    std::int64_t linger_ms = 0;
    Reporter reporter;
  };
  enum class State : std::uint8_t {
    kOwing,     ///< records are unanswered; then any other
    kAnswered,  ///< none is, and it is watched for further lines; then kOwing or kClosed
    kClosed,    ///< its input; then only begin_run() changes the state
  };
  /// Counts are since the last commit.
  struct StreamStatus {
    std::int64_t taken = 0;  ///< records, with those that are set aside unsent
    std::int64_t sent = 0;
    std::int64_t answered = 0;
    bool reads = true;  ///< spool has room for answers
    bool has_read_all = true;
    bool has_room = true;    ///< for more records
    bool has_input = false;  ///< a record is waiting
    bool is_trial = false;
    bool verified = true;
    bool must_end = false;
    bool stays_open = false;          ///< but only once it has had the time to exit by itself
    bool revoked = false;             ///< the group waits for one of its partitions
    bool pressed = false;             ///< no record comes until there is a commit
    bool delivered = true;            ///< the reader of standard output has all results
    std::int64_t commit_wait_ms = 0;  ///< as ResultTransaction::commit_wait_ms()
    std::function<bool()> reads_ahead = {};
  };
  enum class Step : std::uint8_t {
    kWait,
    kCommit,  ///< what is answered
    kClose,
    kTimeOut,  ///< stop the command, as a failure
    kYield,    ///< commit what is answered, and drop the run
    kProbe,    ///< it does not exit, so its count must be checked in another way
  };

  explicit StreamScheduler(Rules rules) : rules_(std::move(rules)), pace_(rules_.commands) {}

  [[nodiscard]] Step steer(const StreamStatus& sight, std::int64_t now);
  [[nodiscard]] State state() const { return state_; }
  /// No more than so many are to be sent since the last commit.
  [[nodiscard]] std::int64_t allowed() const { return rules_.tagged ? INT64_MAX : pace_.allowed(); }
  [[nodiscard]] bool is_fast() const { return pace_.is_fast(); }
  /// Whether all records are answered, and could be committed if that were due.
  [[nodiscard]] bool is_settled(const StreamStatus& sight, std::int64_t now) const;
  /// Until steer() should be called again, if nothing happens.
  [[nodiscard]] std::int64_t wait_ms(std::int64_t sent, std::int64_t now) const;

  void begin_run(std::int64_t now);
  /// A record is sent while none is owed.
  void begin_round(std::int64_t now) { pace_.begin_round(heard_ms_ = now); }
  /// The first record since the last commit is taken.
  void begin_window(std::int64_t now) { window_ms_ = now; }
  /// An answer has come, or the command could not be expected to give one until now.
  void heard(std::int64_t now);
  void committed(std::int64_t now);

 private:
  void warn_of_silence(const StreamStatus& sight, std::int64_t now);
  [[nodiscard]] bool is_overdue(const StreamStatus& sight, std::int64_t now) const;
  [[nodiscard]] bool must_close(const StreamStatus& sight, std::int64_t now) const;
  [[nodiscard]] Step steer_closed(const StreamStatus& sight, std::int64_t now);
  [[nodiscard]] Step steer_tagged(const StreamStatus& sight, std::int64_t now) const;
  void test_pace(const StreamStatus& sight, std::int64_t now);
  [[nodiscard]] Step steer_answered(const StreamStatus& sight, std::int64_t now);

  const Rules rules_;
  StreamFlowControl pace_;
  State state_ = State::kAnswered;
  std::int64_t window_ms_ = 0;
  std::int64_t commit_ms_ = 0;  ///< no commit is wanted before then, as of the last steer()
  std::int64_t heard_ms_ = 0;   ///< the last answer, or the last record when none was owed
  std::int64_t longest_silence_ms_ = 0;  ///< before an answer
  std::int64_t stalled_ms_ = 0;
  std::optional<std::int64_t> revoked_ms_;
  bool told_silence_ = false;
  bool told_unread_ = false;
  bool told_lingering_ = false;
};

}  // namespace spool
