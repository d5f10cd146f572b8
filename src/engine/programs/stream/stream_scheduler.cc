#include "engine/programs/stream/stream_scheduler.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "engine/programs/outcome.h"

namespace spool {
namespace {

constexpr std::int64_t kStreamPollMs = 50;
/// The count of the answers is checked by closing the input, at the latest after so long.
constexpr std::int64_t kUnverifiedMs = 2000;
/// After so long without an answer, a follower is told why that may be.
constexpr std::int64_t kSilenceNoticeMs = 3000;
/// After so long without an answer, closing the input is the only way to go on.
constexpr std::int64_t kSilenceCloseMs = 1000;
/// The input is closed when a follower could not commit, or another got no answer, for so long.
constexpr std::int64_t kUncommittedCloseMs = 10'000;
/// A command that outlives its input by that time, and this many of its silences, will not exit.
constexpr std::int64_t kSilencesBeforeProbe = 4;

bool awaits_answers(const StreamScheduler::StreamStatus& s) {
  return s.answered < s.sent && s.reads;
}

}  // namespace

void StreamScheduler::begin_run(std::int64_t now) {
  state_ = State::kAnswered;
  heard_ms_ = now;
  pace_.restart(false);
  pace_.forget_tests();
}

void StreamScheduler::heard(std::int64_t now) {
  longest_silence_ms_ = std::max(longest_silence_ms_, now - std::exchange(heard_ms_, now));
}

void StreamScheduler::committed(std::int64_t now) {
  CHECK(rules_.tagged || state_ != State::kOwing);
  window_ms_ = now;
  pace_.restart(true);
}

bool StreamScheduler::is_overdue(const StreamStatus& s, std::int64_t now) const {
  return awaits_answers(s) && s.has_read_all &&
         now - (rules_.follows ? window_ms_ + rules_.linger_ms : heard_ms_) >= kUncommittedCloseMs;
}

void StreamScheduler::warn_of_silence(const StreamStatus& s, std::int64_t now) {
  if (!awaits_answers(s)) return;
  const std::int64_t silent_ms = now - heard_ms_;
  if (!s.has_read_all && silent_ms >= kUncommittedCloseMs && !std::exchange(told_unread_, true))
    rules_.reporter.event("waiting for the command to read its input");
  const bool silent = s.has_read_all && rules_.follows && silent_ms >= kSilenceNoticeMs;
  if ((silent || is_overdue(s, now)) && !std::exchange(told_silence_, true))
    rules_.reporter.warning(
        "--stream: the command has read records and has printed nothing for them",
        {"if it buffers its output, use jq --unbuffered, sed -u, awk's "
         "fflush(), python3 -u or stdbuf -oL",
         "if it drops records, print an empty line for them or use --pipe",
         "if it reads further records while it works on one, use --tagged"});
}

bool StreamScheduler::must_close(const StreamStatus& s, std::int64_t now) const {
  // A tagged command that has no room is more likely to be slow than to buffer.
  const bool blocked = s.revoked || ((!s.has_room || s.pressed) && !rules_.tagged);
  const bool buffers = s.pressed && pace_.allowed() == INT64_MAX;
  const bool stuck = state_ == State::kOwing && blocked && s.has_read_all &&
                     now - heard_ms_ >= (buffers ? kStreamPollMs : kSilenceCloseMs);
  if (s.stays_open && state_ == State::kOwing &&
      now - heard_ms_ < kSilenceCloseMs + 2 * longest_silence_ms_)
    return false;
  const bool needs_commit = s.revoked || s.pressed || now - window_ms_ >= kUnverifiedMs ||
                            (state_ == State::kAnswered && !s.has_room);
  if (!s.verified && !s.is_trial && needs_commit) return true;
  return s.must_end || stuck || is_overdue(s, now);
}

StreamScheduler::Step StreamScheduler::steer_closed(const StreamStatus& s, std::int64_t now) {
  const bool lingers =
      s.answered == s.sent && s.sent > 0 &&
      now - heard_ms_ >= kUncommittedCloseMs + kSilencesBeforeProbe * longest_silence_ms_;
  if (lingers && !s.verified) return Step::kProbe;
  if (lingers && rules_.follows && s.delivered) return Step::kYield;
  if (lingers && !std::exchange(told_lingering_, true))
    rules_.reporter.event("waiting for the command to exit at the end of its input");
  return rules_.tagged ? steer_tagged(s, now) : Step::kWait;
}

/// Each answer names its record, so those before the first missing one can be committed any time.
StreamScheduler::Step StreamScheduler::steer_tagged(const StreamStatus& s, std::int64_t now) const {
  if (!s.delivered) return Step::kWait;
  if (revoked_ms_ && now - *revoked_ms_ >= kRevokedJobMs) return Step::kYield;
  const bool all = s.answered == s.sent;
  const bool some = s.answered > 0 || (all && s.taken > 0);
  return some && now >= commit_ms_ ? Step::kCommit : Step::kWait;
}

/// Tells a slow command from one that buffers, when a round stays unanswered.
void StreamScheduler::test_pace(const StreamStatus& s, std::int64_t now) {
  if (!s.has_read_all) stalled_ms_ = now;
  const std::int64_t patience_ms =
      std::min(pace_.patience_ms(), rules_.timeout_ms.value_or(INT64_MAX) / 4);
  if (!s.has_input || s.revoked || s.sent < pace_.allowed() ||
      now - std::max(heard_ms_, stalled_ms_) < patience_ms)
    return;
  pace_.stalled(s.sent, s.reads_ahead(), heard_ms_, now);
  stalled_ms_ = now;
}

StreamScheduler::Step StreamScheduler::steer_answered(const StreamStatus& s, std::int64_t now) {
  pace_.answered(s.sent, s.has_input && s.sent >= pace_.allowed(), heard_ms_);
  if (!s.verified || now < commit_ms_) {
    pace_.resume(s.sent);
    return Step::kWait;
  }
  return is_settled(s, now) ? Step::kCommit : Step::kWait;
}

bool StreamScheduler::is_settled(const StreamStatus& s, std::int64_t now) const {
  if (state_ != State::kAnswered || !s.verified || s.taken == 0 || !s.delivered) return false;
  // A command that prints too many lines also passes through this state, but does not stay there.
  return rules_.tagged || (!s.is_trial && now - heard_ms_ >= pace_.quiet_ms() && s.has_read_all);
}

StreamScheduler::Step StreamScheduler::steer(const StreamStatus& s, std::int64_t now) {
  CHECK(s.answered <= s.sent && s.sent <= s.taken);
  if (!s.reads) heard_ms_ = now;
  revoked_ms_ = s.revoked ? std::optional(revoked_ms_.value_or(now)) : std::nullopt;
  if (state_ != State::kClosed) state_ = s.answered < s.sent ? State::kOwing : State::kAnswered;
  const bool awaited = s.answered == s.sent && (s.revoked || s.pressed || !s.has_room);
  commit_ms_ = awaited ? now : now + s.commit_wait_ms;
  if (state_ != State::kAnswered && now - heard_ms_ >= rules_.timeout_ms.value_or(INT64_MAX))
    return state_ == State::kClosed && s.answered == s.sent && s.sent > 0 && !s.verified &&
                   rules_.follows
               ? Step::kProbe
               : Step::kTimeOut;
  if (state_ == State::kClosed) return steer_closed(s, now);
  warn_of_silence(s, now);
  if (must_close(s, now)) {
    if (state_ == State::kAnswered) heard_ms_ = now;
    state_ = State::kClosed;
    return Step::kClose;
  }
  if (rules_.tagged) return steer_tagged(s, now);
  if (s.is_trial || s.taken == 0) return Step::kWait;
  if (s.verified && (s.revoked || now >= commit_ms_)) pace_.pause(s.sent, now);
  if (state_ == State::kAnswered) return steer_answered(s, now);
  test_pace(s, now);
  return Step::kWait;
}

std::int64_t StreamScheduler::wait_ms(std::int64_t sent, std::int64_t now) const {
  if (state_ == State::kAnswered)
    return std::clamp<std::int64_t>(std::max(heard_ms_ + pace_.quiet_ms(), commit_ms_) - now, 1,
                                    kStreamPollMs);
  if (state_ == State::kClosed || sent < allowed()) return kStreamPollMs;
  return std::clamp<std::int64_t>(pace_.patience_ms() / 2, 1, kStreamPollMs);
}

}  // namespace spool
