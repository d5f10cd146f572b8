#include "backend/resume/saved_definition.h"

#include <algorithm>

namespace spool {

JobDefinition saved_definition(const std::set<SavedFact>& facts) {
  using enum SavedFact::Kind;
  JobDefinition job;
  TimeRange period;
  for (const SavedFact& fact : facts) {
    const TimestampMs time(static_cast<std::int64_t>(fact.value));
    if (fact.kind == kSelection) job.selection = fact.value;
    if (fact.kind == kProgram) job.program = fact.value;
    if (fact.kind == kDuringFrom) period.from = time;
    // A file may have two ends, of which the earlier one is the corrected one.
    if (fact.kind == kDuringBefore) period.before = std::min(period.before, time);
  }
  if (period.before != TimeRange().before) job.period = period;
  // Older releases saved --from and --until only as part of the selection, or not at all.
  job.adopts_period = !job.period;
  return job;
}

void save_definition(ResumeFile& file, const JobDefinition& job) {
  using enum SavedFact::Kind;
  if (job.selection) file.set_value(kSelection, job.selection);
  if (job.program) file.set_value(kProgram, job.program);
  if (!job.period) return;
  file.remember({kDuringFrom, static_cast<std::uint64_t>(job.period->from.value())});
  file.remember({kDuringBefore, static_cast<std::uint64_t>(job.period->before.value())});
}

}  // namespace spool
