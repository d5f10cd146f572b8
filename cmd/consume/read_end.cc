#include "consume/read_end.h"

#include <fmt/format.h>

namespace spool {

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
