/// The reports of named jobs, and the states that follow from them.

#include <random>

#include <gtest/gtest.h>

#include "base/clock.h"
#include "health/job_state.h"
#include "health/run_watch.h"
#include "runtime/status.h"

namespace spool {
namespace {

using JobRun = JobReport::Run;
constexpr std::int64_t kOneMinuteMs = 60'000;

TimestampMs at_minute(std::int64_t minute) {
  return TimestampMs(minute * kOneMinuteMs);
}

TEST(JobReport, ReadsVersion1) {
  const std::string fixture =
      R"({"version":1,"command":"consume","host":"h","follow":true,"group":"g",)"
      R"("sources":["a","b"],)"
      R"("targets":[],"dead_letter_topic":null,"expect_run_ms":900000,"expect_result_ms":null,)"
      R"("time":7,"run":"failed","exit_status":5,"retrying_ms":0,"last_result":3,"failed_at":7,)"
      R"("failed_status":5,"error":"a \"b\"","summary":{"read":1,"lost":2}})";
  const auto report = JobReport::parse(fixture);
  ASSERT_TRUE(report);
  EXPECT_EQ(report->job, (JobDescription{true, "g", {"a", "b"}}));
  EXPECT_EQ(report->run, JobRun::kFailed);
  EXPECT_EQ(report->last_result, TimestampMs(3));
  EXPECT_EQ(report->lost, 2);
  EXPECT_EQ(report->json(), fixture);
  for (const char* const bad : {"", "[]", R"({"version":1})", R"({"version":2})"})
    EXPECT_FALSE(JobReport::parse(bad)) << bad;
}

TEST(JobReport, HasNoCommandLineInItsError) {
  EXPECT_EQ(reportable_error("t-0: stage 1 of 2 (f (x) -p pw) exited with status 3 (attempt 1)\nb"),
            "t-0: stage 1 of 2 exited with status 3 (attempt 1)");
  EXPECT_EQ(reportable_error("the stage failed: stage 2 of 2 (f -p pw) was killed"),
            "the stage failed: stage 2 of 2");
  EXPECT_EQ(reportable_error("a\x1b" + std::string(900, 'b')).size(), 506U);
}

TEST(JobState, IsTheFirstThatFits) {
  JobReport report{.expect_run_ms = kOneMinuteMs,
                   .expect_result_ms = kOneMinuteMs,
                   .time = at_minute(1),
                   .run = JobRun::kStopped,
                   .lost = 1,
                   .last_result = at_minute(1),
                   .failed_at = at_minute(1)};
  GroupFacts group{.name = "g", .lost = 2, .lag = 6};
  const auto state = [&] { return job_state(&report, &group, {.records = 5}, at_minute(3)).state; };
  EXPECT_EQ(state(), JobState::kFailing);
  report.failed_at.reset();
  EXPECT_EQ(state(), JobState::kLost);
  group.lost = 0;
  EXPECT_EQ(state(), JobState::kLost);
  report.lost = 0;
  EXPECT_EQ(state(), JobState::kLate);
  report.expect_run_ms = 2 * kOneMinuteMs;
  EXPECT_EQ(state(), JobState::kNoResults);
  report.expect_result_ms = 2 * kOneMinuteMs;
  EXPECT_EQ(state(), JobState::kLagging);
  group.lag = 5;
  EXPECT_EQ(state(), JobState::kOk);
}

TEST(JobState, JudgesARunningJobAsOfItsReport) {
  JobReport report{.expect_run_ms = 1000,
                   .expect_result_ms = 1000,
                   .time = at_minute(1),
                   .retrying_ms = kFailingRetryMs - 1,
                   .last_result = at_minute(1)};
  const auto state = [&](std::int64_t minute) {
    return job_state(&report, nullptr, {}, at_minute(minute)).state;
  };
  EXPECT_EQ(state(6), JobState::kOk);
  EXPECT_EQ(state(7), JobState::kLate);
  report.last_result = at_minute(0);
  EXPECT_EQ(state(1), JobState::kNoResults);
  ++report.retrying_ms;
  EXPECT_EQ(state(1), JobState::kFailing);
}

TEST(RunWatch, ReportsAtTheCatchUpAndEachMinute) {
  for (const bool follow : {false, true}) {
    RunWatch watch({.job = {.follow = follow}}, 0);
    watch.observe({}, {}, at_minute(0));
    EXPECT_FALSE(watch.take_due(0));
    watch.observe({}, {.has_caught_up = true}, at_minute(0));
    EXPECT_EQ(watch.take_due(0).has_value(), follow);
    EXPECT_FALSE(watch.take_due(kOneMinuteMs - 1));
    EXPECT_TRUE(watch.take_due(kOneMinuteMs));
  }
}

TEST(RunWatch, CountsNoResultThatIsTakenBack) {
  RunWatch watch({}, 0);
  watch.observe({.written = 5}, {}, at_minute(1));
  watch.observe({.written = 0, .dead_lettered = 3}, {}, at_minute(2));
  watch.observe({.written = 5}, {.restarting = true}, at_minute(3));
  EXPECT_FALSE(watch.final_report(status::kFailure).last_result);
  watch.observe({.written = 5}, {}, at_minute(4));
  watch.observe({.written = 5}, {}, at_minute(5));
  EXPECT_EQ(watch.final_report(status::kOk).last_result, at_minute(4));
}

TEST(JobPulse, MeasuresRetriesSinceTheLastProgress) {
  using job_pulse::Retry;
  job_pulse::watch();
  job_pulse::note_retry(Retry::kProgram, "why", 10 * kOneMinuteMs);
  const std::int64_t start_ms = steady_ms();
  const auto minutes = [&](bool progress, std::int64_t minute) {
    const auto ms = job_pulse::read(progress, start_ms + minute * kOneMinuteMs).retrying_ms;
    return ms ? (*ms + kOneMinuteMs / 2) / kOneMinuteMs : -1;
  };
  EXPECT_EQ(minutes(false, 2), 2);
  EXPECT_EQ(minutes(true, 3), 0);
  EXPECT_EQ(minutes(false, 60), 7);  // a long attempt adds nothing
  EXPECT_EQ(minutes(true, 61), -1);
  job_pulse::note_retry(Retry::kConnection, "why");
  EXPECT_EQ(minutes(false, 5), -1);
  job_pulse::note_retry(Retry::kRestart, "why");
  EXPECT_EQ(minutes(true, 5), 5);
  job_pulse::note_restarts_over();
  EXPECT_EQ(minutes(false, 5), -1);
}

/// Invariant: after any history of runs, the stored report is FAILING if and only if a run has
/// failed and none has succeeded or had a result since, and it has the time of the last result.
TEST(JobReport, CarriesAnyHistoryOfRuns) {
  constexpr auto kEndings = std::to_array({0, 1, 124, 143, -1});  // -1: killed
  for (unsigned seed = 1; seed <= 300; ++seed) {
    std::mt19937 random(seed);
    std::optional<JobReport> stored;
    std::optional<TimestampMs> last_result;
    bool failing = false;
    std::int64_t minute = 0;
    for (int run = 0; run < 8; ++run) {
      RunWatch watch({}, minute * kOneMinuteMs);
      Account::Totals totals;
      for (auto steps = 1 + random() % 3; steps > 0; --steps) {
        const TimestampMs now = at_minute(++minute);
        const int ending = kEndings.at(random() % kEndings.size());
        if (steps == 1 && ending < 0) break;
        const bool has_result = random() % 4 == 0;
        (has_result ? totals.processed : totals.dead_lettered) += 1;
        watch.observe(totals, {}, now);
        JobReport report = steps > 1 ? watch.take_due(now.value()).value_or(JobReport())
                                     : watch.final_report(ending);
        report.carry_over(stored);
        stored = JobReport::parse(report.json()).value_or(JobReport());

        if (has_result || !last_result) last_result = now;
        if (has_result) failing = false;
        if (steps == 1 && ending != 143) failing = ending != 0;
        ASSERT_EQ(stored->last_result, last_result) << "seed " << seed;
        ASSERT_EQ(job_state(&*stored, nullptr, {}, now).state == JobState::kFailing, failing)
            << "seed " << seed;
      }
    }
  }
}

}  // namespace
}  // namespace spool
