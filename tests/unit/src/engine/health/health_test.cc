/// The reports of named jobs, and the states that follow from them.

#include <random>
#include <set>

#include <gtest/gtest.h>

#include "base/clock.h"
#include "engine/health/job_state.h"
#include "engine/health/report_tracker.h"
#include "runtime/status.h"

namespace spool {
namespace {

using JobRun = JobReport::Run;
constexpr std::int64_t kOneMinuteMs = 60'000;

TimestampMs at_minute(std::int64_t minute) {
  return TimestampMs(minute * kOneMinuteMs);
}

TEST(JobReport, ReadsVersion1WithoutItsOptionalFields) {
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
  EXPECT_EQ(report->last_activity, TimestampMs(7));
  EXPECT_EQ(report->lost_at, TimestampMs(7));
  // The fields of spool 0.9.0 keep their form, so that it can read the report.
  const std::size_t summary = fixture.find(R"("summary")");
  EXPECT_EQ(report->json(),
            fixture.substr(0, summary) +
                R"("caught_up":false,"refused_file":null,"has_had_result":true,"last_activity":7,)"
                R"("lost_at":7,"lost_offsets":2,)" +
                fixture.substr(summary));
  EXPECT_EQ(JobReport::parse(report->json()).value_or(JobReport()), *report);
  for (const char* const bad : {"", "[]", R"({"version":1})", R"({"version":2})"})
    EXPECT_FALSE(JobReport::parse(bad)) << bad;
}

TEST(JobReport, ReadsTheLostFilesOfVersion1) {
  const auto report = JobReport::parse(
      R"({"version":1,"command":"produce","host":"h","follow":false,"group":null,"sources":[],)"
      R"("targets":["t"],"dead_letter_topic":null,"expect_run_ms":null,"expect_result_ms":null,)"
      R"("time":7,"run":"failed","exit_status":1,"retrying_ms":0,"last_result":3,"failed_at":7,)"
      R"("failed_status":1,"error":"e","caught_up":false,"refused_file":null,)"
      R"("has_had_result":true,"last_activity":7,"lost_at":7,"lost_offsets":0,"lost_files":2,)"
      R"("summary":{"read":1,"lost":0}})");
  ASSERT_TRUE(report);
  EXPECT_EQ(report->lost_files, 2);
  EXPECT_EQ(report->lost_at, TimestampMs(7));
}

TEST(JobReport, HasOnlyTheFirstLineOfItsError) {
  EXPECT_EQ(reportable_error("it failed\nhint: f -p pw"), "it failed");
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
  UnreadDeadLetters letters{"dlq", 2};
  const auto state = [&] {
    return job_state(&report, &group, &letters, {.lag = 5, .dead_letters = 1}, at_minute(3)).state;
  };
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
  EXPECT_EQ(state(), JobState::kDeadLetters);
  letters.count.reset();
  EXPECT_EQ(state(), JobState::kDeadLetters);
  letters.count = 1;
  EXPECT_EQ(state(), JobState::kOk);
}

TEST(JobState, JudgesARunningJobAsOfItsReport) {
  JobReport report{.expect_run_ms = 1000,
                   .expect_result_ms = 1000,
                   .time = at_minute(1),
                   .retrying_ms = kFailingRetryMs - 1,
                   .last_result = at_minute(1)};
  const auto state = [&](std::int64_t minute) {
    return job_state(&report, nullptr, nullptr, {}, at_minute(minute)).state;
  };
  EXPECT_EQ(state(6), JobState::kOk);
  EXPECT_EQ(state(7), JobState::kLate);
  report.last_result = at_minute(0);
  EXPECT_EQ(state(1), JobState::kNoResults);
  ++report.retrying_ms;
  EXPECT_EQ(state(1), JobState::kFailing);
}

TEST(JobState, ExemptsAJobThatWaitsForStandardInput) {
  JobReport report{.job = {.sources = {kStdinSource}},
                   .expect_run_ms = kOneMinuteMs,
                   .time = at_minute(9),
                   .last_activity = at_minute(1)};
  EXPECT_EQ(job_state(&report, nullptr, nullptr, {}, at_minute(9)).state, JobState::kOk);
  report.job.sources = {"(command)"};
  EXPECT_EQ(job_state(&report, nullptr, nullptr, {}, at_minute(9)).state, JobState::kLate);
}

TEST(ReportTracker, ReportsAtTheCatchUpAndEachMinute) {
  for (const bool follow : {false, true}) {
    ReportTracker watch({.job = {.follow = follow}}, false, 0);
    watch.observe({}, {}, at_minute(0));
    EXPECT_FALSE(watch.take_due(0));
    watch.observe({}, {.has_caught_up = true}, at_minute(0));
    EXPECT_EQ(watch.take_due(0).has_value(), follow);
    EXPECT_FALSE(watch.take_due(kOneMinuteMs - 1));
    EXPECT_TRUE(watch.take_due(kOneMinuteMs));
  }
}

TEST(ReportTracker, CountsNoResultThatIsTakenBack) {
  ReportTracker watch({}, false, 0);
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
  job_pulse::on_retry(Retry::kProgram, "why", 10 * kOneMinuteMs);
  const std::int64_t start_ms = steady_ms();
  const auto minutes = [&](bool progress, std::int64_t minute) {
    const auto ms = job_pulse::read(progress, start_ms + minute * kOneMinuteMs).retrying_ms;
    return ms ? (*ms + kOneMinuteMs / 2) / kOneMinuteMs : -1;
  };
  EXPECT_EQ(minutes(false, 2), 2);
  EXPECT_EQ(minutes(true, 3), 0);
  EXPECT_EQ(minutes(false, 60), 7);  // a long attempt adds nothing
  EXPECT_EQ(minutes(true, 61), -1);
  job_pulse::on_retry(Retry::kConnection, "why");
  EXPECT_EQ(minutes(false, 5), -1);
  job_pulse::on_retry(Retry::kRestart, "why");
  EXPECT_EQ(minutes(true, 5), 5);
  job_pulse::on_restarts_over();
  EXPECT_EQ(minutes(false, 5), -1);
}

/// What has really happened to a job, in minutes, and the state that it deserves.
struct JobModel {
  static constexpr std::int64_t kExpectRun = 15;
  static constexpr std::int64_t kLossShown = 60;

  bool follows = false;
  bool has_position = false;
  bool is_broken = false;
  bool file_waits = false;
  bool run_has_lost = false;
  std::optional<std::int64_t> loss = {};
  std::optional<std::int64_t> result = {};
  std::int64_t work = 1;  ///< The first report stands in for the first work.

  [[nodiscard]] JobState state(std::int64_t minute) const {
    if (is_broken || file_waits) return JobState::kFailing;
    if (run_has_lost || (loss && minute - *loss <= kLossShown)) return JobState::kLost;
    return !follows && minute - work > kExpectRun ? JobState::kLate : JobState::kOk;
  }
};

/// Lets random things happen in one minute of a run.
void live_a_minute(std::mt19937& random, std::int64_t minute, JobModel& model,
                   RecordCounters::Totals& totals, job_pulse::Reading& pulse) {
  const auto happens = [&](unsigned one_in) { return random() % one_in == 0; };
  if (happens(8)) {
    const bool is_result = happens(2);
    ++totals.read;
    ++(is_result ? totals.processed : totals.dead_lettered);
    model.work = minute;
    if (is_result) model.result = minute;
  }
  totals.lost += happens(20) ? 1 : 0;
  model.run_has_lost = totals.lost > 0;
  if (model.run_has_lost) model.loss = minute;
  if (model.follows) {
    pulse.has_caught_up = pulse.has_caught_up || happens(4);
    model.file_waits = happens(10);
    pulse.refused_file = model.file_waits ? std::optional("/in/b.csv") : std::nullopt;
  }
  if (totals.processed > 0 || (pulse.has_caught_up && model.has_position)) model.is_broken = false;
}

/// Invariant: after any history of runs that succeed, fail, hang, lose records, or are stopped or
/// killed, the stored report gives the state of the model.
TEST(JobState, FollowsAnyHistoryOfRuns) {
  constexpr int kKilled = -1;
  constexpr int kStopped = 143;
  constexpr auto kEndings = std::to_array({0, 0, 1, 124, kStopped, kStopped, kKilled});
  std::set<JobState> seen;
  for (unsigned seed = 1; seed <= 300; ++seed) {
    std::mt19937 random(seed);
    JobModel model{.follows = seed % 2 == 0, .has_position = seed % 3 != 0};
    std::optional<JobReport> stored;
    std::int64_t minute = 1;
    for (int run = 0; run < 12; ++run) {
      ReportTracker watch(
          {.job = {.follow = model.follows}, .expect_run_ms = JobModel::kExpectRun * kOneMinuteMs},
          model.has_position, (minute - 1) * kOneMinuteMs);
      RecordCounters::Totals totals;
      job_pulse::Reading pulse;
      const int ending = kEndings.at(random() % kEndings.size());
      for (auto left = 1 + random() % 6; left > 0; --left, ++minute) {
        const TimestampMs now = at_minute(minute);
        live_a_minute(random, minute, model, totals, pulse);
        watch.observe(totals, pulse, now);
        const bool ends = left == 1 && ending != kKilled;
        JobReport report =
            ends ? watch.final_report(ending) : watch.take_due(now.value()).value_or(JobReport());
        report = JobReport::parse(report.json()).value_or(JobReport());
        report.carry_over(stored);
        stored = JobReport::parse(report.json()).value_or(JobReport());
        if (ends && ending != kStopped) {
          model.is_broken = ending != 0;
          model.work = minute;
        }
        ASSERT_EQ(stored->has_had_result, model.result.has_value()) << "seed " << seed;
        ASSERT_EQ(stored->last_result, at_minute(model.result.value_or(1))) << "seed " << seed;
        ASSERT_EQ(job_state(&*stored, nullptr, nullptr, {}, now).state, model.state(minute))
            << "seed " << seed << ", minute " << minute;
        seen.insert(model.state(minute));
      }
      minute += static_cast<std::int64_t>(random() % 20);
    }
  }
  EXPECT_EQ(seen.size(), 4U);
}

}  // namespace
}  // namespace spool
