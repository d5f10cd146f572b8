#include "reader/read_end.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/job_pulse.h"
#include "base/shell_words.h"
#include "cli/progress.h"

namespace spool {

void explain_empty(const ConsumeOptions& options, const EngineContext& engine,
                   const RecordFilter& filter, const std::vector<const Fetcher*>& logs) {
  const RecordCounters::Totals t = engine.counters->totals();
  const auto has_records = [](const Fetcher* log) { return log->high_watermark > log->log_start; };
  // Otherwise the preview looks like a program that gives nothing.
  if (engine.dry_run && options.group.peeked && t.read + t.pending == 0 && !options.follow &&
      !options.until && options.count != 0 && options.tail != 0 && options.last != 0 &&
      std::ranges::any_of(logs, has_records))
    return console().event(
        fmt::format("group '{}' has no unread records to preview", *options.group.peeked),
        {"to preview records that it has read, give -g a new name, and add -c 10"});
  if (!console().shows(Level::kRoutine) || t.read > t.filtered + t.skipped || t.pending > 0 ||
      options.count == 0 || options.tail == 0 || options.last == 0)
    return;
  if (t.read > 0)
    return console().routine(fmt::format("{} read, 0 matched{}", human_count(t.read),
                                         filter.explain_no_match(options.schemas.value)));
  if (options.follow || logs.empty()) return;
  std::int64_t offsets = 0;
  for (const Fetcher* log : logs)
    offsets += log->high_watermark - log->log_start;
  const Fetcher& first = *logs.front();
  if (offsets == 0) {
    const bool one = first.at.topic == logs.back()->at.topic && !options.partitions;
    console().routine(one ? fmt::format("no records: topic '{}' is empty", first.at.topic)
                          : "no records: all the selected partitions are empty");
  } else if ((options.group.commits() || options.group.peeked) &&
             (!options.from || options.keeps_position) && !options.until) {
    console().routine("no new records after the committed offsets");
  } else {
    console().routine(
        "no records in that range; " +
            (logs.size() == 1
                 ? fmt::format("{} has offsets {} to {}", first.name(), first.log_start.value(),
                               first.high_watermark.value() - 1)
                 : fmt::format("{} offsets lie outside it", human_count(offsets))),
        {"to see the newest times, run: " +
         spool_command(
             fmt::format(R"(consume {} -n 3 -F '%d{{iso}}\n')", shell_word(first.at.topic)))});
  }
}

std::string way_past_damage(const ConsumeOptions& options, const EngineContext& engine) {
  const bool strict = engine.counters->strict();
  if (options.skip_damaged && !strict) return {};
  return fmt::format(
      "use --skip-damaged{} to read the records after the damage (with -b, use -o OFFSET)",
      strict ? " without --strict" : "");
}

void report_damages(std::int64_t damages, bool and_more) {
  if (damages == 0) return;
  const std::string_view times = damages == 1 ? "time" : "times";
  console().error(and_more
                      ? fmt::format("found damaged data {} more {}", damages, times)
                      : fmt::format("found damaged data {} {}; unreadable records were skipped",
                                    damages, times));
}

int read_status(const ConsumeOptions& options, const EngineContext& engine, bool saves_position,
                std::int64_t damages, bool timed_out, std::int64_t records,
                std::string_view awaited) {
  if (const int signal = pending_signal(); signal != 0) die_of(signal);
  engine.counters->check_none_pending();
  if (damages > 0) {
    report_damages(damages, false);
    return status::kDamaged;
  }
  if (saves_position && engine.counters->was_overtaken()) {
    console().report(
        {Level::kError,
         "records were deleted before this job read them; the next run goes on as usual",
         {options.follow ? "raise the topic's retention"
                         : "run the job more often, or raise the topic's retention"}});
    return status::kFailure;
  }
  // A look at a group's records would find its gap in every run, so the group's own run fails.
  const bool only_looks = options.group.name || options.group.peeked || options.group.offsets_file;
  if (!only_looks && engine.counters->was_overtaken()) {
    console().error("records were deleted before this command read them");
    return status::kFailure;
  }
  if (timed_out) {
    job_pulse::on_idle_timeout();
    console().error(fmt::format("no {} for {} ms", awaited, engine.timeout_ms.value_or(0)));
    return status::kTimeout;
  }
  return options.fail_empty && records == 0 ? status::kFailure : status::kOk;
}

}  // namespace spool
