#include "engine/replay/replay_overlap.h"

#include <algorithm>

#include "backend/resume/saved_definition.h"

namespace spool {

const std::optional<PartitionOffsets>& ReplayOverlap::starts() {
  if (starts_) return starts_;
  // The replay itself reports an error.
  if (const auto readers = selected_ranges(from_, options_.read)) {
    starts_.emplace();
    for (const PartitionReader& r : *readers)
      (*starts_)[r.at()] = std::max(r.start, r.fetcher->log_start);
  }
  return starts_;
}

JobOverlap ReplayOverlap::operator()(const ResumeState& saved) {
  const ResumePoint& point = saved.pending ? *saved.pending : saved.done;
  // A killed run may have stored records beyond its checkpoint.
  if (point.target.count == 0 && !point.target.unfinished()) return JobOverlap::kOtherInput;
  const std::optional<TimeRange>& period = options_.read.period;
  const JobDefinition job = saved_definition(saved.facts);
  if (job.period && period && period->from >= job.period->before) return JobOverlap::kOtherInput;
  const bool is_same = job.match(options_.resume->job).selection;
  JobOverlap out = JobOverlap::kOtherInput;
  for (const InputProgress::Source& s : point.input.sources) {
    if (!s.id || std::ranges::count(from_.topics, s.id, &TopicInfo::id) == 0 ||
        !point.target.targets.contains(options_.target_name(s.at.topic)))
      continue;
    if (is_same) out = JobOverlap::kSameInput;
    const auto& known = starts();
    if (known && !known->contains(s.at)) continue;
    if (!known || known->at(s.at) < s.next || (is_same && point.target.unfinished()))
      return is_same ? JobOverlap::kSameOptions : JobOverlap::kSameInput;
  }
  return out;
}

}  // namespace spool
