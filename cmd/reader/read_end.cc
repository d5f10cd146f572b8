#include "reader/read_end.h"

#include <unistd.h>

#include <fmt/format.h>

#include "cli/progress.h"

namespace spool {

void explain_empty(const ConsumeOptions& options, const Common& common, const Printer& printer,
                   const std::vector<const Fetcher*>& logs) {
  const Account::Totals t = common.account->totals();
  if (common.quiet || ::isatty(STDERR_FILENO) != 1 || t.read > t.filtered + t.skipped ||
      t.pending > 0 || options.count == 0 || options.tail == 0)
    return;
  if (t.read > 0)
    return say(
        fmt::format("{} read, 0 matched{}", human_count(t.read), printer.explain_no_match()));
  if (options.follow || logs.empty()) return;
  std::int64_t offsets = 0;
  for (const Fetcher* log : logs)
    offsets += log->high_watermark - log->log_start;
  const Fetcher& first = *logs.front();
  if (offsets == 0) {
    const bool one = first.at.topic == logs.back()->at.topic && !options.partitions;
    say(one ? fmt::format("no records: topic '{}' is empty", first.at.topic)
            : "no records: all the selected partitions are empty");
  } else if (options.group.commits() && !options.from && !options.until) {
    say("no new records after the committed offsets");
  } else {
    say("no records in that range; " +
        (logs.size() == 1 ? fmt::format("{} has offsets {} to {}", first.name(),
                                        first.log_start.value(), first.high_watermark.value() - 1)
                          : fmt::format("{} offsets lie outside it", human_count(offsets))) +
        fmt::format(" ('spool topics describe {} --histogram' shows their times)", first.at.topic));
  }
}

void explain_filtered_tail(const Common& common) {
  const Account::Totals t = common.account->totals();
  if (common.quiet || ::isatty(STDERR_FILENO) != 1 || t.filtered == 0) return;
  say(fmt::format(
      "-n counts before the filters, which left {} of the last {}; for the last matches, leave out "
      "-n and pipe to tail",
      human_count(t.read - t.filtered), human_count(t.read)));
}

void say_damages(const ConsumeOptions& options, std::int64_t damages, bool and_more) {
  if (and_more && !options.skip_damaged)
    return say("use --skip-damaged to read the records after the damage (with -b, use -o OFFSET)");
  if (damages == 0) return;
  const std::string_view times = damages == 1 ? "time" : "times";
  say(and_more ? fmt::format("found damaged data {} more {}", damages, times)
               : fmt::format("found damaged data {} {}; unreadable records were skipped", damages,
                             times));
}

int read_status(const ConsumeOptions& options, const Common& common, std::int64_t damages,
                bool timed_out, std::int64_t records) {
  if (const int signal = pending_signal(); signal != 0) die_of(signal);
  common.account->check_settled();
  if (damages > 0) {
    say_damages(options, damages, false);
    return status::kDamaged;
  }

  if (timed_out) {
    say(fmt::format("no record for {} ms", common.timeout_ms.value_or(0)));
    return status::kTimeout;
  }
  return options.fail_empty && records == 0 ? status::kFailure : status::kOk;
}

}  // namespace spool
