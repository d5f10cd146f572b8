/// When a queue assumes an outage, and which partition gets the next trial.

#include "engine/stages/command/circuit_breaker.h"

#include <sstream>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Plays the words of `events` on a breaker that opens at two failures, and waits 10, 20 and then
/// 40 ms. Returns which of the partitions 0 to 2 it admits at the end.
///
///   fail, ok   a first failure, a success
///   +N         N ms pass, and then a trial is offered to the partitions that are held back
///   heldP..    from now on those are the partitions P..; at first, all
///   jobP       partition P adds a job
std::string admitted_after(const std::string& events) {
  CircuitBreaker breaker(2, Backoff(10, 40));
  std::vector<int> held{0, 1, 2};
  std::int64_t now_ms = 1000;
  std::istringstream words(events);
  for (std::string word; words >> word;) {
    if (word == "fail") breaker.on_first_failure(now_ms);
    if (word == "ok") breaker.on_success();
    if (word.starts_with('+')) breaker.offer_trial(held, now_ms += std::stoi(word));
    if (word.starts_with("job")) breaker.on_new_job(word.back() - '0');
    if (!word.starts_with("held")) continue;
    held.clear();
    for (const char digit : word.substr(4))
      held.push_back(digit - '0');
  }
  std::string out;
  for (const int id : {0, 1, 2})
    if (breaker.admits(id)) out += std::to_string(id);
  return out;
}

TEST(CircuitBreaker, FollowsItsTable) {
  struct Row {
    const char* rule;
    const char* events;
    const char* admitted;
  };
  const auto rows = std::to_array<Row>({
      {"one failure is no outage", "fail", "012"},
      {"nor are failures between successes", "fail ok fail ok fail", "012"},
      {"failures in a row open it", "fail fail", ""},
      {"a success closes it", "fail fail ok", "012"},
      {"no trial comes before the wait is over", "fail fail +9", ""},
      {"then one partition gets a trial", "fail fail +10", "0"},
      {"further failures do not prolong the wait", "fail fail +5 fail +5", "0"},
      {"a trial is one job", "fail fail +10 job0", ""},
      {"another partition's job does not use it up", "fail fail +10 job1", "0"},
      {"the wait doubles", "fail fail +10 job0 +19", ""},
      {"the partitions take turns", "fail fail +10 job0 +20", "1"},
      {"the wait has a limit, and the turns wrap around", "fail fail +10 +20 +40 +40", "0"},
      {"only a partition that is held back gets a trial", "fail fail held2 +10", "2"},
      {"an idle queue does not lengthen the wait", "fail fail held +10 +20 +40 held01 +1 job0 +20",
       "1"},
      {"a long pause saves up no trials", "fail fail +1000 job0 +1", ""},
      {"an unused trial ends with its outage", "fail fail +10 ok fail fail", ""},
      {"the next outage starts with the first wait", "fail fail +10 +20 ok fail fail +10", "2"},
  });
  for (const Row& row : rows)
    EXPECT_EQ(admitted_after(row.events), row.admitted) << row.rule;
}

}  // namespace
}  // namespace spool
