/// How many records the next run of --stream gets, and how trials find a failing record.

#include "engine/stages/command/stream/stream_run_limit.h"

#include <array>
#include <iterator>
#include <sstream>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Plays the words of `events`, and describes the next run.
///
///   tagged, follows   options
///   ok N              a run of N records succeeds
///   fail S A          a run fails with S records uncommitted, of which it has answered A
///   short N           a run of N records succeeds, but owes answers
///   exit A N          a command exits early after N answers, of which A are uncommitted
///   limit N           the next run may have at most N records
std::string next_run_after(const std::string& events) {
  StreamRunLimit runs(events.starts_with("tagged"), events.find("follows") != std::string::npos);
  std::istringstream words(events);
  const auto next_number = [&] { return *std::istream_iterator<std::int64_t>(words); };
  for (std::string word; words >> word;) {
    if (word == "tagged" || word == "follows") continue;
    const std::int64_t n = next_number();
    if (word == "ok") runs.on_success(n);
    if (word == "fail") runs.on_failure(n, next_number());
    if (word == "short" && !runs.on_missing_answers(n)) return "none";
    if (word == "exit") runs.on_early_exit(n, next_number());
    if (word == "limit") runs.limit(n);
  }
  std::string out = runs.trial() ? "trial of " + std::to_string(*runs.trial()) : "flows";
  if (runs.searching()) out += ", searching";
  if (runs.stays_open()) out += ", open";
  if (runs.exits_early()) out += ", lifetime " + std::to_string(runs.lifetime());
  return out;
}

TEST(StreamRunLimit, FollowsItsTable) {
  struct Row {
    const char* rule;
    const char* events;
    const char* next;
  };
  const auto rows = std::to_array<Row>({
      {"without -f the first run flows", "", "flows"},
      {"with -f it is a short trial", "follows", "trial of 16"},
      {"that verifies the command", "follows ok 16", "flows"},
      {"a run without records does not", "follows ok 0", "trial of 16"},
      {"a tagged command needs no trial", "tagged follows", "flows"},
      {"a search repeats the answered records first", "fail 100 40", "trial of 40, searching"},
      {"then it tries the next one alone", "fail 100 40 ok 40", "trial of 1, searching"},
      {"if that succeeds, it halves the rest", "fail 100 40 ok 40 ok 1", "trial of 30, searching"},
      {"without answers it tries the first record", "fail 100 0", "trial of 1, searching"},
      {"a buffering command's failures are halved", "fail 100 0 ok 1 fail 50 0",
       "trial of 25, searching"},
      {"so is a failure after the last answer", "fail 100 100", "trial of 50, searching"},
      {"the search ends if no record fails again", "fail 2 1 ok 1 ok 1", "flows"},
      {"it also ends if the records are gone", "fail 100 40 ok 0", "flows"},
      {"an unverified search stays short", "follows fail 100 40", "trial of 16, searching"},
      {"missing answers repeat the run with open input", "short 10", "trial of 10, open"},
      {"if they are missing again, the command drops records", "short 10 short 10", "none"},
      {"an early exit repeats the uncommitted answers", "exit 30 100", "trial of 30, lifetime 100"},
      {"later runs end where it did", "exit 30 100 ok 30", "flows, lifetime 100"},
      {"two exits in a row halve both", "exit 30 100 exit 20 20", "trial of 10, lifetime 10"},
      {"an exit without answers leaves one record", "exit 0 0", "trial of 1, lifetime 1"},
      {"an early exit ends a search", "fail 100 40 exit 0 30", "flows, lifetime 30"},
      {"a limit only shortens a trial", "limit 5 limit 9", "trial of 5"},
  });
  for (const Row& row : rows)
    EXPECT_EQ(next_run_after(row.events), row.next) << row.rule;
}

TEST(StreamRunLimit, TheLifetimeDoublesAfter32Successes) {
  std::string events = "exit 0 10";
  for (int i = 0; i < 31; ++i)
    events += " ok 10";
  EXPECT_EQ(next_run_after(events), "flows, lifetime 10");
  EXPECT_EQ(next_run_after(events + " ok 10"), "flows, lifetime 20");
}

}  // namespace
}  // namespace spool
