/// StageCommits: input records count in the attempt that stores the last of their results.

#include <algorithm>

#include "pipeline/stage_commits.h"

namespace spool {
namespace {

/// More commits than can be unsaved at once.
constexpr std::size_t kCountsKept = 4;

/// Grows with each commit.
std::int64_t total_progress(const InputProgress& input) {
  std::int64_t sum = 0;
  for (std::int32_t number = 0; const InputProgress::Source& source : input.sources) {
    Offset next = source.next;
    if (input.program && input.program->processed.contains(number))
      next = std::max(next, input.program->processed.at(number).offset + 1);
    if (!source.is_results) sum += next.value();
    ++number;
  }
  return sum;
}

}  // namespace

void StageCommits::note_counts() {
  if (counts_.size() == kCountsKept) counts_.pop_front();
  counts_.emplace_back(total_progress(saved_), common_.account->totals());
}

void StageCommits::uncount_unsaved() {
  // After an outage a pending commit may turn out to have succeeded.
  if (file_ == nullptr || (file_->state().pending && !target_.refused())) return;
  const std::int64_t saved = total_progress(file_->state().done.input);
  const auto first = std::ranges::find_if(counts_, [&](const auto& c) { return c.first >= saved; });
  if (first == counts_.end()) return;
  Account& account = *common_.account;
  account.process(first->second.processed - account.totals().processed, 0);
  account.dead_letter(first->second.dead_lettered - account.totals().dead_lettered);
  counts_.clear();
}

Result<std::int64_t> StageCommits::count_letters(const std::vector<TopicProducer*>& to) {
  std::int64_t count = 0;
  if (targets_.dead_letters == nullptr) return count;
  TRY(held_.each([&](const QueuedHead& head, const ProducerRecord& /*record*/) -> Result<void> {
    const TopicProducer* const topic = to.at(static_cast<std::size_t>(head.topic));
    if (topic == targets_.dead_letters || (topic == nullptr && head.partition != kGap)) ++count;
    return {};
  }));
  return count;
}

/// A result that was refused takes the place of one input record.
void StageCommits::count_sealed(std::int64_t letters) {
  const std::int64_t records = std::max(held_records_, letters);
  common_.account->take(records);
  common_.account->process(records - letters, 0);
  common_.account->dead_letter(letters);
}

}  // namespace spool
