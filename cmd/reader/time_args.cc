#include "reader/time_args.h"

#include <algorithm>

#include <fmt/format.h>

#include "cli/context.h"

namespace spool {
namespace {

std::optional<TimestampMs> time_of_bound(const std::optional<Bound>& bound) {
  return bound && bound->kind == Bound::Kind::kTime ? std::optional(TimestampMs(bound->value))
                                                    : std::nullopt;
}

/// Returns the times among the options, and puts their other positions into `out`.
Result<TimeBounds> read_bounds(const Args& args, TimestampMs now, ConsumeOptions& out) {
  TimeBounds times;
  if (const auto text = args.value("during")) {
    const auto range = parse_time_range(*text, now, console());
    if (!range) return fail(range.error().at("--during"));
    times = *range;
  }
  if (const auto text = args.value("from")) {
    TRY_ASSIGN(const Bound from, args.named("from", parse_bound(*text, now)));
    report_time(console(), from);
    (time_of_bound(from) ? times.from : out.from) = from;
  }
  if (const auto text = args.value("until")) {
    if (out.until) return fail(Errc::kUsage, "-o and --until both set an end", {"use only one"});
    TRY_ASSIGN(const Bound until, args.named("until", parse_bound(*text, now)));
    report_time(console(), until);
    // A period's job can pause at an offset, which is how it skips a record that keeps failing.
    if (time_of_bound(until) || !times.from || !times.until)
      TRY(exclusive(args, {"during", "until"}));
    (time_of_bound(until) ? times.until : out.until) = until;
  }
  return times;
}

Result<TimeRange> period_of(const Args& args, const Bound& from, const Bound& until) {
  if (args.has("verbatim"))
    return fail(Errc::kUsage, "--verbatim copies whole batches, so it cannot select a period",
                {"for the batches between two positions, use -o @START:@END"});
  const TimeRange period{TimestampMs(from.value), TimestampMs(until.value)};
  if (!from.moves && !until.moves) return period;
  return fail(Errc::kUsage,
              "a job needs the same period in every run, but this one moves with the clock",
              {"for this period only, use --during " + time_range_text(period),
               "to start at a time and pause at another, use -o @TIME with --until"});
}

/// Returns the latest end time, if every selected partition has one.
std::optional<TimestampMs> last_end_time(const ConsumeOptions& options) {
  if (options.before) return options.before;
  std::vector<std::optional<TimestampMs>> ends;
  if (!options.partitions || options.partitions->size() > options.for_partition.size())
    ends.push_back(time_of_bound(options.until));
  for (const OffsetSpec& spec : options.for_partition)
    ends.push_back(time_of_bound(spec.until));
  return std::ranges::count(ends, std::optional<TimestampMs>()) > 0 ? std::nullopt
                                                                    : std::ranges::max(ends);
}

}  // namespace

Result<void> read_time_options(const Args& args, TimestampMs now, ConsumeOptions& out) {
  for (const OptionName name :
       OptionNames{"group", "offsets-file", "offsets-from", "resume", "verbatim"})
    if (args.has(name) && !args.has("peek")) out.keeps_position = true;
  out.filters_unread = args.has("peek") && args.has("during");
  TRY_ASSIGN(const TimeBounds times, read_bounds(args, now, out));
  out.has_time_option = times.from || times.until;
  const bool has_both = times.from && times.until;
  if (has_both && out.keeps_position) {
    TRY_ASSIGN(out.period, period_of(args, *times.from, *times.until));
  }
  // No record before that position is late enough, so a search starts there too.
  if (times.from) out.from = times.from;
  if (has_both || !(out.keeps_position || out.follow)) out.not_before = time_of_bound(times.from);
  if (has_both || !out.keeps_position) {
    out.before = time_of_bound(times.until);
  } else if (times.until) {
    out.until = times.until;
  }
  // Unlike an end in -o, --until also applies to a partition that has a start of its own.
  for (OffsetSpec& spec : out.for_partition)
    if (!spec.until && args.has("until")) spec.until = out.until;
  if (out.follow) out.follow_until = last_end_time(out);
  return {};
}

}  // namespace spool
