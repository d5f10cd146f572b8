/// How many records --stream sends ahead, and how it tells a slow command from a buffering one.

#include "engine/stages/command/stream/stream_flow_control.h"

#include <array>
#include <sstream>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Plays the words of `events`, and returns how many more records may be sent, or "any". In the
/// first five, the command begins by getting all that is allowed.
///
///   fullN, lastN   it answers all in N ms; more records were waiting, or none
///   silent         it stays silent
///   ahead          it stays silent, and has read the newest record
///   echo           it gives one answer at once, and stays silent about another
///   pause, commit  a commit is wanted, or made
///   +N             N ms pass
std::string records_allowed_after(const std::string& events, std::int64_t commands) {
  StreamFlowControl flow(commands);
  std::int64_t now = 1000;
  std::int64_t sent = 0;
  std::int64_t last_answer_ms = 0;
  std::istringstream words(events);
  for (std::string word; words >> word;) {
    if (word.starts_with("full") || word.starts_with("last")) {
      flow.begin_round(now);
      sent = flow.allowed();
      last_answer_ms = now += std::stoi(word.substr(4));
      flow.on_answered(sent, word.starts_with("full"), now);
      flow.resume(sent);
    } else if (word == "pause") {
      flow.pause(sent, now);
    } else if (word == "commit") {
      flow.restart(true);
      sent = 0;
    } else if (word.starts_with('+')) {
      now += std::stoi(word);
    } else {
      sent = flow.allowed();
      if (word == "echo") last_answer_ms = now;
      now += flow.patience_ms();
      flow.on_stalled(sent, word == "ahead", last_answer_ms, now);
    }
  }
  return flow.allowed() == INT64_MAX ? "any" : std::to_string(flow.allowed() - sent);
}

TEST(StreamFlowControl, FollowsItsTable) {
  struct Row {
    const char* rule;
    const char* events;
    const char* allowed;
    std::int64_t commands = 1;
  };
  const auto rows = std::to_array<Row>({
      {"the first round is one record", "", "1"},
      {"each command gets one", "", "3", 3},
      {"a quick round is followed by four times as many", "full0 full0 full0", "64"},
      {"a round that had spare room does not grow", "full0 last0", "4"},
      {"rounds grow while they take under 50 ms", "full0 full0 full0 full49", "256"},
      {"then they keep their size", "full0 full0 full0 full50", "64"},
      {"a long round shrinks", "full0 full0 full0 full400", "20"},
      {"slow records get longer rounds, to be worth the pause", "full0 full600", "8"},
      {"no command is left without a record", "full5000", "3", 3},
      {"a wanted commit stops the input", "full0 pause", "0"},
      {"the round size outlasts the commit", "full0 pause commit", "4"},
      {"a silent command is tested with one more record", "full0 silent", "1"},
      {"a wanted commit does not stop that test", "silent pause", "1"},
      {"a slow command leaves it unread", "silent silent silent", "1"},
      {"a buffering command reads it", "silent ahead", "any"},
      {"reading ahead outside a test proves nothing", "ahead", "1"},
      {"one prompt answer may be chance", "silent echo", "1"},
      {"two in a row show a command that lags by a line", "silent echo echo", "any"},
      {"two that are apart do not", "silent echo silent echo", "1"},
      {"a buffering command is not paused for a while", "silent ahead +1599 pause", "any"},
      {"after that it is", "silent ahead +1600 pause", "0"},
      {"a commit restores the limit", "silent ahead commit", "1"},
  });
  for (const Row& row : rows)
    EXPECT_EQ(records_allowed_after(row.events, row.commands), row.allowed) << row.rule;
}

}  // namespace
}  // namespace spool
