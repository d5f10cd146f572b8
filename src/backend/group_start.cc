#include "backend/group_start.h"

#include <fmt/format.h>

namespace spool {

Result<Offset> retained_from(Consumer& consumer, const Fetcher& log, Offset offset, Offset until) {
  const Offset first = log.log_start;
  if (offset >= first) return offset;
  TRY(consumer.options.lose(
      log.name(), offset, std::min(first, until),
      fmt::format("{}: offsets {} to {} were deleted; reading starts at {}", log.name(),
                  offset.value(), std::min(first, until).value() - 1, first.value())));
  return first;
}

Result<Start> choose_start(Consumer& consumer, const Fetcher& log, const StartQuery& query) {
  using Reason = Start::Reason;
  const std::optional<Offset>& committed = query.committed;
  const bool within = committed && *committed <= log.high_watermark;
  const bool valid = within && !consumer.has_diverged(log.at, *committed, query.witness);
  // A standby reader does not rewind a group that has since passed the end that it saw.
  const bool chosen = query.chosen && !(valid && *committed > query.chosen_at_end);
  const bool deleted = valid && *committed < log.log_start;
  if (chosen || (valid && !(deleted && query.reset == ResetPolicy::kError))) {
    TRY_ASSIGN(const Offset offset,
               retained_from(consumer, log, chosen ? *query.chosen : *committed));
    return Start{offset, chosen ? Reason::kChosen : Reason::kCommitted};
  }
  const std::string why =
      deleted ? fmt::format("offsets {} to {} were deleted before they were read",
                            committed->value(), log.log_start.value() - 1)
      : within
          ? fmt::format(
                "the committed offset {} was ahead of the log, which was restored or truncated",
                committed->value())
      : committed ? fmt::format("the committed offset {} is beyond the log end offset {}",
                                committed->value(), log.high_watermark.value())
                  : query.holder + " has no offset for this partition";
  if (query.reset == ResetPolicy::kError)
    return fail(Errc::kOutOfRange, fmt::format("{}: {} (--reset error)", log.name(), why),
                {"to start at the oldest record, run once with --reset earliest",
                 committed ? "for another start, use reset-offsets, or edit the offsets file"
                           : "for another start, use -o on a first run, or reset-offsets"});
  Start start{log.log_start, Reason::kEarliest};
  if (query.reset == ResetPolicy::kLatest)
    start = {std::max(query.latest.value_or(log.last_stable), log.log_start), Reason::kLatest};
  if (committed)
    consumer.options.reporter.warning(
        fmt::format("{}: {}; reading starts at {}", log.name(), why, start.offset.value()));
  return start;
}

}  // namespace spool
