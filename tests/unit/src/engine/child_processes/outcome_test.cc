/// Whether the records of a command that has exited are retried, dead-lettered or left uncommitted.

#include "engine/child_processes/outcome.h"

#include <array>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(OutcomeOf, FollowsItsTable) {
  struct Row {
    const char* rule;
    CommandEnd end;
    Outcome outcome;
    std::set<int> retry_on = {};
    std::set<int> reject_on = {};
    bool stopping = false;
  };
  using enum Outcome;
  const auto rows = std::to_array<Row>({
      {"status 0 is a success", {0}, kDone},
      {"another status blames the record", {1}, kBadRecord},
      {"so does a timeout", {.status = 124, .timed_out = true}, kBadRecord},
      {"so does a signal for the command alone", {137}, kBadRecord},
      {"a command that is not executable is broken", {126}, kBrokenWorker},
      {"so is one that is not found", {127}, kBrokenWorker},
      {"--retry-on waits", {75}, kTryLater, {75}},
      {"--reject-on gives up on the record", {65}, kRejected, {}, {65}},
      {"they apply only to their statuses", {1}, kBadRecord, {75}, {65}},
      {"--retry-on comes before --reject-on", {75}, kTryLater, {75}, {75}},
      {"--retry-on can wait for a missing command", {127}, kTryLater, {127}},
      {"--reject-on can blame the record for one", {127}, kRejected, {}, {127}},
      {"an interrupted command has not succeeded",
       {.status = 0, .interrupted = true},
       kInterrupted},
      {"a success counts while spool stops", {0}, kDone, {}, {}, true},
      {"a failure then says nothing about the record", {65}, kInterrupted, {}, {65}, true},
      {"nor is it retried", {75}, kInterrupted, {75}, {}, true},
  });
  for (const Row& row : rows) {
    ProgramOptions options;
    options.retry_on = row.retry_on;
    options.reject_on = row.reject_on;
    EXPECT_EQ(outcome_of(row.end, options, row.stopping), row.outcome) << row.rule;
  }
}

TEST(Attempts, FollowTheirTable) {
  struct Row {
    const char* rule;
    std::int64_t retries;
    bool dead_letter;
    std::vector<Outcome> outcomes;  ///< These are the runs of one record.
    const char* actions;
  };
  using enum Outcome;
  const auto rows = std::to_array<Row>({
      {"a bad record stops spool", 0, false, {kBadRecord}, "stop"},
      {"unless it can be dead-lettered", 0, true, {kBadRecord}, "dead-letter"},
      {"--retries 2 makes three attempts",
       2,
       false,
       {kBadRecord, kBadRecord, kBadRecord},
       "retry retry stop"},
      {"the dead letter follows the last one",
       1,
       true,
       {kBadRecord, kBadRecord},
       "retry dead-letter"},
      {"a rejected record is not retried", 5, true, {kRejected}, "dead-letter"},
      {"and stops spool without --dead-letter", 5, false, {kRejected}, "stop"},
      {"waiting needs no --retries", 0, true, {kTryLater, kTryLater}, "retry retry"},
      {"and uses up none",
       1,
       false,
       {kTryLater, kBadRecord, kTryLater, kBadRecord},
       "retry retry retry stop"},
      {"an interruption always stops", 5, true, {kInterrupted}, "stop"},
      {"so does a broken command", 5, true, {kBrokenWorker}, "stop"},
  });
  for (const Row& row : rows) {
    ProgramOptions options;
    options.retries = row.retries;
    options.bad_records.dead_letter = row.dead_letter;
    Attempts attempts;
    std::string actions;
    for (const Outcome outcome : row.outcomes) {
      const Attempts::Action action = attempts.count(outcome, options);
      if (!actions.empty()) actions += ' ';
      if (action == Attempts::Action::kRetry) actions += "retry";
      if (action == Attempts::Action::kDeadLetter) actions += "dead-letter";
      if (action == Attempts::Action::kStop) actions += "stop";
    }
    EXPECT_EQ(actions, row.actions) << row.rule;
  }
}

}  // namespace
}  // namespace spool
