#include "health/job_state.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/human_time.h"

namespace spool {
namespace {

std::string span_text(std::int64_t ms) {
  return human_seconds(std::max<std::int64_t>(ms, 0) / 1000);
}

bool is_running(const JobReport& r) {
  return r.run == JobReport::Run::kRunning;
}

// Each of these gives its reason, or nothing if the state does not fit.

std::string why_failing(const JobReport& r, TimestampMs now) {
  const std::string error = r.error ? ": " + *r.error : "";
  if (is_running(r) && r.retrying_ms >= kFailingRetryMs)
    return fmt::format("has retried for {} without progress{}", span_text(r.retrying_ms), error);
  if (!r.failed_at) return {};
  return fmt::format("failed with status {} on {}, {} ago{}{}", r.failed_status.value_or(0), r.host,
                     span_text(now - *r.failed_at),
                     is_running(r) ? ", and has had no result since its restart" : "", error);
}

std::string why_lost(const JobReport* r, const GroupFacts* group) {
  if (group != nullptr && group->lost > 0) return describe_unread_loss(group->name, group->lost);
  if (r == nullptr || r->lost == 0) return {};
  const std::string count = fmt::format("{} lost offset{}", r->lost, r->lost == 1 ? "" : "s");
  return is_running(*r)
             ? fmt::format("has counted {} since its start; a restart clears this", count)
             : "its last run has counted " + count;
}

std::string why_late(const JobReport& r, TimestampMs now) {
  const std::int64_t age = now - r.time;
  if (!is_running(r) && r.expect_run_ms && age > *r.expect_run_ms)
    return fmt::format("no run for {}; --expect-run is {}", span_text(age),
                       span_text(*r.expect_run_ms));
  if (age <= kSilentJobMs || (!is_running(r) && !r.job.follow)) return {};
  return is_running(r)
             ? fmt::format("no report for {}; it was running on {}", span_text(age), r.host)
             : fmt::format("has -f, but exited on {}, {} ago", r.host, span_text(age));
}

std::string why_no_results(const JobReport& r, TimestampMs now) {
  // A running job may have had results since its report.
  const std::int64_t gap = (is_running(r) ? r.time : now) - r.last_result.value_or(r.time);
  if (!r.expect_result_ms || gap <= *r.expect_result_ms) return {};
  return fmt::format("no result for {}; --expect-result is {}", span_text(gap),
                     span_text(*r.expect_result_ms));
}

std::string why_lagging(const GroupFacts& g, const LagLimits& limits) {
  if (limits.records && g.lag > *limits.records)
    return fmt::format("group '{}' has a lag of {}, more than {}", g.name, g.lag, *limits.records);
  if (limits.ms && g.lag_ms > *limits.ms)
    return fmt::format("group '{}' has an unread record that is {} old, more than {}", g.name,
                       span_text(g.lag_ms), span_text(*limits.ms));
  // A limit that cannot be checked must not pass.
  return limits.records || limits.ms ? g.unknown_lag : std::string();
}

}  // namespace

JobVerdict job_state(const JobReport* report, const GroupFacts* group, const LagLimits& limits,
                     TimestampMs now) {
  const auto of_job = [&](auto why) { return report != nullptr ? why(*report, now) : ""; };
  const auto verdicts = std::to_array<JobVerdict>(
      {{JobState::kFailing, of_job(why_failing)},
       {JobState::kLost, why_lost(report, group)},
       {JobState::kLate, of_job(why_late)},
       {JobState::kNoResults, of_job(why_no_results)},
       {JobState::kLagging, group != nullptr ? why_lagging(*group, limits) : ""}});
  for (const JobVerdict& verdict : verdicts)
    if (!verdict.reason.empty()) return verdict;
  return {};
}

std::string describe_unread_loss(std::string_view group, std::int64_t offsets) {
  return fmt::format("{} offsets were deleted before group '{}' read them", offsets, group);
}

}  // namespace spool
