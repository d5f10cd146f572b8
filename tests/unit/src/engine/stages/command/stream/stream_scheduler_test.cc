/// When --stream waits, commits, closes the command's input or stops the command.

#include "engine/stages/command/stream/stream_scheduler.h"

#include <array>
#include <map>
#include <sstream>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Plays the words of `events`, and returns the scheduler's steps and the levels of its messages.
///
///   tagged, follows, timeout   options; the timeout is 500 ms
///   sendN, answerN             N records are sent, or answered
///   linger                     from now on, no commit is due for a second
///   ahead                      from now on, the command reads ahead
///   FIELD, !FIELD              sets or clears that field of StreamStatus
///   +N                         N ms pass, and then the scheduler decides
std::string scheduled_steps(const std::string& events) {
  constexpr std::array kSteps{"wait", "commit", "close", "timeout", "yield", "probe"};
  const auto has = [&](const char* word) { return events.find(word) != std::string::npos; };
  std::string out;
  StreamScheduler scheduler({1, has("tagged"), has("follows"),
                             has("timeout") ? std::optional<std::int64_t>(500) : std::nullopt, 0,
                             Reporter::to([&](const Diagnostic& d) {
                               out += d.level == Level::kWarning ? " (warning)" : " (event)";
                             })});
  StreamScheduler::StreamStatus s;
  bool ahead = false;
  s.reads_ahead = [&] { return ahead; };
  const std::map<std::string, bool*> fields{
      {"reads", &s.reads},         {"has_read_all", &s.has_read_all},
      {"has_room", &s.has_room},   {"has_input", &s.has_input},
      {"is_trial", &s.is_trial},   {"verified", &s.verified},
      {"must_end", &s.must_end},   {"stays_open", &s.stays_open},
      {"revoked", &s.revoked},     {"input_blocked", &s.input_blocked},
      {"delivered", &s.delivered}, {"ahead", &ahead}};
  std::int64_t now = 1000;
  scheduler.begin_run(now);
  scheduler.begin_window(now);
  std::istringstream words(events);
  for (std::string word; words >> word;) {
    if (word.starts_with("send")) {
      if (s.sent == s.answered) scheduler.begin_round(now);
      s.accepted = s.sent += std::stoi(word.substr(4));
    } else if (word.starts_with("answer")) {
      s.answered += std::stoi(word.substr(6));
      scheduler.restart_silence(now);
    } else if (word.starts_with('+')) {
      now += std::stoi(word);
      (out += ' ') += kSteps.at(static_cast<std::size_t>(scheduler.decide(s, now)));
    } else if (word == "linger") {
      s.commit_wait_ms = 1000;
    } else if (word != "tagged" && word != "follows" && word != "timeout") {
      *fields.at(word.substr(word[0] == '!' ? 1 : 0)) = word[0] != '!';
    }
  }
  return out.substr(1);
}

TEST(StreamScheduler, FollowsItsTable) {
  struct Row {
    const char* rule;
    const char* events;
    const char* steps;
  };
  const auto rows = std::to_array<Row>({
      // Commits.
      {"an empty window is not committed", "+100", "wait"},
      {"a commit needs all answers", "send2 answer1 +100", "wait"},
      {"it first watches for surplus lines", "send1 answer1 +19 +1", "wait commit"},
      {"lines for unread records are no answers", "!has_read_all send1 answer1 +20", "wait"},
      {"printed results must have been read", "!delivered send1 answer1 +20", "wait"},
      {"a commit waits until it is due", "linger send1 answer1 +20", "wait"},
      {"a rebalance makes it due", "linger revoked send1 answer1 +20", "commit"},
      {"a full window makes it due", "linger !has_room send1 answer1 +20", "commit"},
      {"a trial commits only at its end", "is_trial send1 answer1 +20", "wait"},
      // The first count.
      {"an unverified command is closed instead", "!verified send1 answer1 +1999 +1", "wait close"},
      {"a rebalance closes it at once", "!verified revoked send1 answer1 +0", "close"},
      {"a trial gets all its records first", "!verified is_trial send1 answer1 +2000", "wait"},
      // Silence.
      {"a silent command is closed in the end", "send1 +9999 +1", "wait (warning) close"},
      {"with live input the warning comes early", "follows send1 +2999 +1", "wait (warning) wait"},
      {"a rebalance closes it after a second", "revoked send1 +999 +1", "wait close"},
      {"a full window does too", "!has_room send1 +999 +1", "wait close"},
      {"one that is known to buffer is closed sooner",
       "has_input send1 +10 send1 ahead +20 input_blocked +19 +1", "wait wait wait close"},
      {"one that has unread input is just slow", "!has_read_all revoked send1 +10000",
       "(event) wait"},
      {"--exec-timeout stops it", "timeout send1 +499 +1", "wait timeout"},
      {"silence does not count while spool cannot read", "timeout !reads send1 +500", "wait"},
      {"a command that owes nothing does not time out", "timeout +500", "wait"},
      // The end of a run.
      {"the last record closes the input", "must_end send1 +0", "close"},
      {"a command may first get time to exit", "must_end stays_open send1 +999 +1", "wait close"},
      {"after that, only its exit commits", "must_end send1 answer1 +0 +20", "close wait"},
      {"spool waits for a command that does not exit", "must_end send1 answer1 +0 +10000",
       "close (event) wait"},
      {"with live input it goes on without it", "follows must_end send1 answer1 +0 +10000",
       "close yield"},
      {"an unverified one is probed", "!verified must_end send1 answer1 +0 +9999 +1",
       "close wait probe"},
      {"with live input, that replaces its timeout",
       "timeout follows !verified must_end send1 answer1 +0 +500", "close probe"},
      // Tags.
      {"tagged answers are committed at once", "tagged send2 answer1 +0", "commit"},
      {"that takes at least one answer", "tagged send2 +0", "wait"},
      {"a full window does not close a tagged command", "tagged !has_room send1 +1000", "wait"},
      {"a long rebalance drops it", "tagged !has_read_all revoked send1 +0 +9999 +1",
       "wait wait (event) yield"},
  });
  for (const Row& row : rows)
    EXPECT_EQ(scheduled_steps(row.events), row.steps) << row.rule;
}

}  // namespace
}  // namespace spool
