#include "engine/health/job_state.h"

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

/// Returns the time up to which the job's activity is known. A running job may have worked since
/// its report.
TimestampMs known_until(const JobReport& r, TimestampMs now) {
  return is_running(r) ? r.time : now;
}

/// A loss without offsets is one of text in input files.
std::string lost_text(std::int64_t offsets) {
  if (offsets == 0) return "lost input";
  return fmt::format("{} lost offset{}", offsets, offsets == 1 ? "" : "s");
}

// Each of these returns the reason for its state, or an empty text if the state does not apply.

std::string why_failing(const JobReport& r, TimestampMs now) {
  const std::string error = r.error ? ": " + *r.error : "";
  if (is_running(r) && r.retrying_ms >= kFailingRetryMs)
    return fmt::format("has retried for {} without progress{}", span_text(r.retrying_ms), error);
  if (r.refused_file && r.run != JobReport::Run::kFailed)
    return fmt::format("has refused '{}' on {}; correct or remove that file", *r.refused_file,
                       r.host);
  if (!r.failed_at) return {};
  return fmt::format("failed with status {} on {}, {} ago{}{}", r.failed_status.value_or(0), r.host,
                     span_text(now - *r.failed_at),
                     is_running(r) ? ", and has had no result since its restart" : "", error);
}

std::string why_lost(const JobReport* r, const GroupFacts* group, TimestampMs now) {
  if (group != nullptr && group->lost > 0) return describe_unread_loss(group->name, group->lost);
  if (r == nullptr) return {};
  if (r->lost > 0 || r->lost_files > 0)
    return is_running(*r)
               ? fmt::format("has counted {} since its start; this clears {} after a restart",
                             lost_text(r->lost), span_text(kLossReportedMs))
               : "its last run has counted " + lost_text(r->lost);
  if (!r->lost_at || now - *r->lost_at > kLossReportedMs) return {};
  return fmt::format("an earlier run has counted {}, {} ago; this clears after {}",
                     lost_text(r->lost_offsets), span_text(now - *r->lost_at),
                     span_text(kLossReportedMs));
}

/// Checks --expect-run.
std::string why_overdue(const JobReport& r, TimestampMs now) {
  const bool awaits_input = r.job.follow || std::ranges::count(r.job.sources, kStdinSource) > 0;
  if (!r.expect_run_ms || (is_running(r) && awaits_input)) return {};
  // A signal is the usual end of a job that waits for input.
  const TimestampMs active = awaits_input ? r.time : r.last_activity.value_or(r.time);
  const std::int64_t gap = known_until(r, now) - active;
  if (gap <= *r.expect_run_ms) return {};
  return fmt::format("{} for {}; --expect-run is {}",
                     active == r.time ? "no run" : "no finished run and no record", span_text(gap),
                     span_text(*r.expect_run_ms));
}

std::string why_late(const JobReport& r, TimestampMs now) {
  if (std::string overdue = why_overdue(r, now); !overdue.empty()) return overdue;
  const std::int64_t age = now - r.time;
  if (age <= kSilentJobMs || (!is_running(r) && !r.job.follow)) return {};
  return is_running(r)
             ? fmt::format("no report for {}; it was running on {}", span_text(age), r.host)
             : fmt::format("has -f, but exited on {}, {} ago", r.host, span_text(age));
}

std::string why_no_results(const JobReport& r, TimestampMs now) {
  const std::int64_t gap = known_until(r, now) - r.last_result.value_or(r.time);
  if (!r.expect_result_ms || gap <= *r.expect_result_ms) return {};
  return fmt::format("no result for {}; --expect-result is {}", span_text(gap),
                     span_text(*r.expect_result_ms));
}

std::string why_lagging(const GroupFacts& g, const StatusLimits& limits) {
  if (limits.lag && g.lag > *limits.lag)
    return fmt::format("group '{}' has a lag of {}, more than {}", g.name, g.lag, *limits.lag);
  if (limits.lag_ms && g.lag_ms > *limits.lag_ms)
    return fmt::format("group '{}' has an unread record that is {} old, more than {}", g.name,
                       span_text(g.lag_ms), span_text(*limits.lag_ms));
  // A limit that cannot be checked must not pass.
  return limits.lag || limits.lag_ms ? g.unknown_lag : std::string();
}

std::string why_dead_letters(const UnreadDeadLetters& dead_letters, const StatusLimits& limits) {
  if (!limits.dead_letters && !dead_letters.denied.empty()) return {};
  if (!dead_letters.count)
    return fmt::format("cannot count the dead letters in '{}'", dead_letters.topic);
  const std::int64_t limit = limits.dead_letters.value_or(0);
  if (*dead_letters.count <= limit) return {};
  return fmt::format("'{}' has {} unread dead letter{}{}", dead_letters.topic, *dead_letters.count,
                     *dead_letters.count == 1 ? "" : "s",
                     limit > 0 ? fmt::format(", more than {}", limit) : "");
}

}  // namespace

JobVerdict job_state(const JobReport* report, const GroupFacts* group,
                     const UnreadDeadLetters* dead_letters, const StatusLimits& limits,
                     TimestampMs now) {
  const auto of_job = [&](auto why) { return report != nullptr ? why(*report, now) : ""; };
  const auto verdicts = std::to_array<JobVerdict>(
      {{JobState::kFailing, of_job(why_failing)},
       {JobState::kLost, why_lost(report, group, now)},
       {JobState::kLate, of_job(why_late)},
       {JobState::kNoResults, of_job(why_no_results)},
       {JobState::kLagging, group != nullptr ? why_lagging(*group, limits) : ""},
       {JobState::kDeadLetters,
        dead_letters != nullptr ? why_dead_letters(*dead_letters, limits) : ""}});
  for (const JobVerdict& verdict : verdicts)
    if (!verdict.reason.empty()) return verdict;
  return {};
}

std::string describe_unread_loss(std::string_view group, std::int64_t offsets) {
  return fmt::format("{} offsets were deleted before group '{}' read them", offsets, group);
}

}  // namespace spool
