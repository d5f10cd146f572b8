#include "engine/stages/command/stream/stream_scheduler.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "engine/child_processes/outcome.h"

namespace spool {
namespace {

constexpr std::int64_t kStreamPollMs = 50;
/// An unverified command's input is closed after this long, so that its answers can be counted.
constexpr std::int64_t kUnverifiedMs = 2000;
/// With live input, spool warns after this long without an answer.
constexpr std::int64_t kSilenceNoticeMs = 3000;
/// If a commit is needed, the input is closed after this long without an answer.
constexpr std::int64_t kSilenceCloseMs = 1000;
/// The input is closed if no answer has come for this long; with live input, if no commit has.
constexpr std::int64_t kUncommittedCloseMs = 10'000;
/// A command is assumed never to exit if it outlives its input by kUncommittedCloseMs plus this
/// many times its longest silence.
constexpr std::int64_t kSilencesBeforeProbe = 4;

bool awaits_answers(const StreamScheduler::StreamStatus& s) {
  return s.answered < s.sent && s.reads;
}

}  // namespace

void StreamScheduler::begin_run(std::int64_t now) {
  state_ = State::kAnswered;
  silent_since_ms_ = now;
  flow_.restart(false);
  flow_.reset_patience();
}

void StreamScheduler::restart_silence(std::int64_t now) {
  longest_silence_ms_ = std::max(longest_silence_ms_, now - std::exchange(silent_since_ms_, now));
}

void StreamScheduler::on_commit(std::int64_t now) {
  CHECK(rules_.tagged || state_ != State::kOwing);
  window_ms_ = now;
  flow_.restart(true);
}

bool StreamScheduler::is_overdue(const StreamStatus& s, std::int64_t now) const {
  return awaits_answers(s) && s.has_read_all &&
         now - (rules_.follows ? window_ms_ + rules_.linger_ms : silent_since_ms_) >=
             kUncommittedCloseMs;
}

void StreamScheduler::warn_of_silence(const StreamStatus& s, std::int64_t now) {
  if (!awaits_answers(s)) return;
  const std::int64_t silent_ms = now - silent_since_ms_;
  if (!s.has_read_all && silent_ms >= kUncommittedCloseMs && !std::exchange(reported_unread_, true))
    rules_.reporter.event("waiting for the command to read its input");
  const bool silent = s.has_read_all && rules_.follows && silent_ms >= kSilenceNoticeMs;
  if ((silent || is_overdue(s, now)) && !std::exchange(warned_of_silence_, true))
    rules_.reporter.warning(
        "--stream: the command has read records and has printed nothing for them",
        {"if it buffers its output, use jq --unbuffered, sed -u, awk's "
         "fflush(), python3 -u or stdbuf -oL",
         "if it drops records, print an empty line for them or use --pipe",
         "if it reads further records while it works on one, use --tagged"});
}

bool StreamScheduler::must_close(const StreamStatus& s, std::int64_t now) const {
  // A tagged command that has no room is more likely to be slow than to buffer.
  const bool blocked = s.revoked || ((!s.has_room || s.input_blocked) && !rules_.tagged);
  const bool buffers = s.input_blocked && flow_.allowed() == INT64_MAX;
  const bool stuck = state_ == State::kOwing && blocked && s.has_read_all &&
                     now - silent_since_ms_ >= (buffers ? kStreamPollMs : kSilenceCloseMs);
  if (s.stays_open && state_ == State::kOwing &&
      now - silent_since_ms_ < kSilenceCloseMs + 2 * longest_silence_ms_)
    return false;
  const bool is_full = state_ == State::kAnswered && !s.has_room;
  const bool needs_commit =
      s.revoked || s.input_blocked || is_full || now - window_ms_ >= kUnverifiedMs;
  if (!s.verified && !s.is_trial && needs_commit) return true;
  return s.must_end || stuck || is_overdue(s, now);
}

StreamScheduler::Step StreamScheduler::decide_closed(const StreamStatus& s, std::int64_t now) {
  const bool lingers =
      s.answered == s.sent && s.sent > 0 &&
      now - silent_since_ms_ >= kUncommittedCloseMs + kSilencesBeforeProbe * longest_silence_ms_;
  if (lingers && !s.verified) return Step::kProbe;
  if (lingers && rules_.follows && s.delivered) return Step::kYield;
  if (lingers && !std::exchange(reported_lingering_, true))
    rules_.reporter.event("waiting for the command to exit at the end of its input");
  return rules_.tagged ? decide_tagged(s, now) : Step::kWait;
}

/// Each answer names its record, so those before the first missing one can be committed any time.
StreamScheduler::Step StreamScheduler::decide_tagged(const StreamStatus& s,
                                                     std::int64_t now) const {
  if (!s.delivered) return Step::kWait;
  if (revoked_ms_ && now - *revoked_ms_ >= kRevokedJobMs) return Step::kYield;
  const bool all = s.answered == s.sent;
  const bool some = s.answered > 0 || (all && s.accepted > 0);
  return some && now >= commit_ms_ ? Step::kCommit : Step::kWait;
}

/// Tells a slow command from one that buffers, when a round stays unanswered.
void StreamScheduler::test_for_buffering(const StreamStatus& s, std::int64_t now) {
  if (!s.has_read_all) stalled_ms_ = now;
  const std::int64_t patience_ms =
      std::min(flow_.patience_ms(), rules_.timeout_ms.value_or(INT64_MAX) / 4);
  if (!s.has_input || s.revoked || s.sent < flow_.allowed() ||
      now - std::max(silent_since_ms_, stalled_ms_) < patience_ms)
    return;
  flow_.on_stalled(s.sent, s.reads_ahead(), silent_since_ms_, now);
  stalled_ms_ = now;
}

StreamScheduler::Step StreamScheduler::decide_answered(const StreamStatus& s, std::int64_t now) {
  flow_.on_answered(s.sent, s.has_input && s.sent >= flow_.allowed(), silent_since_ms_);
  if (!s.verified || now < commit_ms_) {
    flow_.resume(s.sent);
    return Step::kWait;
  }
  return is_committable(s, now) ? Step::kCommit : Step::kWait;
}

bool StreamScheduler::is_committable(const StreamStatus& s, std::int64_t now) const {
  if (state_ != State::kAnswered || !s.verified || s.accepted == 0 || !s.delivered) return false;
  // A command that prints too many lines also passes through this state, but does not stay there.
  return rules_.tagged ||
         (!s.is_trial && now - silent_since_ms_ >= flow_.quiet_ms() && s.has_read_all);
}

StreamScheduler::Step StreamScheduler::decide(const StreamStatus& s, std::int64_t now) {
  CHECK(s.answered <= s.sent && s.sent <= s.accepted);
  if (!s.reads) silent_since_ms_ = now;
  revoked_ms_ = s.revoked ? std::optional(revoked_ms_.value_or(now)) : std::nullopt;
  if (state_ != State::kClosed) state_ = s.answered < s.sent ? State::kOwing : State::kAnswered;
  const bool awaited = s.answered == s.sent && (s.revoked || s.input_blocked || !s.has_room);
  commit_ms_ = awaited ? now : now + s.commit_wait_ms;
  const bool owes_only_its_exit = state_ == State::kClosed && s.answered == s.sent && s.sent > 0;
  if (state_ != State::kAnswered && now - silent_since_ms_ >= rules_.timeout_ms.value_or(INT64_MAX))
    return owes_only_its_exit && !s.verified && rules_.follows ? Step::kProbe : Step::kTimeOut;
  if (state_ == State::kClosed) return decide_closed(s, now);
  warn_of_silence(s, now);
  if (must_close(s, now)) {
    if (state_ == State::kAnswered) silent_since_ms_ = now;
    state_ = State::kClosed;
    return Step::kClose;
  }
  if (rules_.tagged) return decide_tagged(s, now);
  if (s.is_trial || s.accepted == 0) return Step::kWait;
  if (s.verified && (s.revoked || now >= commit_ms_)) flow_.pause(s.sent, now);
  if (state_ == State::kAnswered) return decide_answered(s, now);
  test_for_buffering(s, now);
  return Step::kWait;
}

std::int64_t StreamScheduler::wait_ms(std::int64_t sent, std::int64_t now) const {
  if (state_ == State::kAnswered)
    return std::clamp<std::int64_t>(std::max(silent_since_ms_ + flow_.quiet_ms(), commit_ms_) - now,
                                    1, kStreamPollMs);
  if (state_ == State::kClosed || sent < allowed()) return kStreamPollMs;
  return std::clamp<std::int64_t>(flow_.patience_ms() / 2, 1, kStreamPollMs);
}

}  // namespace spool
