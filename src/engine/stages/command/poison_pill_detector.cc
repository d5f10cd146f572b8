#include "engine/stages/command/poison_pill_detector.h"

#include <algorithm>
#include <csignal>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "base/text_file.h"
#include "runtime/status.h"

namespace spool {
namespace {

/// This is longer than the work between two commits takes, even one record at a time.
constexpr std::int64_t kCautiousMs = 3000;
constexpr std::int64_t kNoCrashYet = -1;

std::string crash_metadata(std::int64_t crashes) {
  return crashes < kNoCrashYet ? "" : fmt::format("{}{}", kCrashesWord, crashes);
}

}  // namespace

Result<bool> PoisonPillDetector::commit_metadata(int id, Offset offset,
                                                 const std::string& metadata) {
  TRY_ASSIGN(const bool committed, context_.output.commit_with_metadata(id, offset, metadata));
  if (committed) partitions_[id].offset = offset;
  return committed;
}

Result<bool> PoisonPillDetector::enter(int id, const TopicPartition& at) {
  const JobOptions& options = context_.rules.options;
  if (!options.dead_letter || partitions_.contains(id)) return true;
  TRY_ASSIGN(const auto metadata, context_.output.committed_metadata(id));
  if (!metadata) return false;
  std::int64_t crashes = 0;
  if (!number(metadata_value(*metadata, kCrashesWord), crashes) || crashes < kNoCrashYet)
    crashes = kNoCrashYet - 1;
  if (const auto own = own_counts_.find(at); own != own_counts_.end() && own->second == crashes)
    --crashes;
  Partition partition{.offset = context_.output.position(id),
                      .original_metadata = crash_metadata(crashes),
                      .at = at};
  if (crashes < 0) {
    TRY_ASSIGN(const bool committed, context_.output.commit_with_metadata(
                                         id, partition.offset, crash_metadata(crashes + 1)));
    if (!committed) return false;
    own_counts_[at] = crashes + 1;
    partitions_[id] = std::move(partition);
    return true;
  }
  if (suspects_.empty())
    context_.reporter().event(
        fmt::format("{}: spool was killed here more than once, so it runs one job at a time for a "
                    "while, to find a fatal record",
                    context_.place(at, partition.offset)));
  partition.offset = context_.input.find(id)->start;
  partition.crashes = crashes;
  partition.cautious_for = options.batch * options.jobs.value_or(1);
  partition.cautious_until_ms = steady_ms() + kCautiousMs;
  partitions_[id] = std::move(partition);
  suspects_.insert(id);
  return true;
}

bool PoisonPillDetector::suspects(int id) const {
  return suspects_.contains(id);
}

bool PoisonPillDetector::cautious() const {
  return std::ranges::any_of(suspects_, [&](int id) {
    const auto p = context_.input.find(id);
    return p && (p->in_flight || !p->caught_up);
  });
}

Result<PoisonPillDetector::Verdict> PoisonPillDetector::begin(int id, Offset first,
                                                              std::int64_t records, bool held) {
  if (!suspects(id) || held) return Verdict::kRun;
  Partition& partition = partitions_.at(id);
  if (first != partition.offset) {
    partition.crashes = 0;
    partition.original_metadata.clear();
  }
  if (partition.crashes >= kCrashesMax && records == 1) return Verdict::kDeadLetter;
  TRY_ASSIGN(const bool committed,
             commit_metadata(id, first, crash_metadata(records == 1 ? partition.crashes + 1 : 0)));
  return committed ? Verdict::kRun : Verdict::kNotNow;
}

void PoisonPillDetector::survived(int id, std::int64_t records) {
  if (!suspects(id)) return;
  Partition& partition = partitions_.at(id);
  partition.crashes = 0;
  partition.limit = std::max(partition.limit, 2 * records);
  partition.cautious_for -= records;
  if (partition.cautious_for <= 0 && steady_ms() >= partition.cautious_until_ms)
    suspects_.erase(id);
}

Failure PoisonPillDetector::crash() {
  return {
      fmt::format("spool was killed {} times in a row while it ran this record alone", kCrashesMax),
      {status::kSignal + SIGKILL},
      kCrashesMax};
}

void PoisonPillDetector::leave(int id) {
  const auto left = partitions_.extract(id);
  suspects_.erase(id);
  // After a transaction in doubt, this commit could rewind the group.
  if (!left || context_.output.state() != ProgramOutput::State::kReady) return;
  const Partition& partition = left.mapped();
  if (context_.output.position(id) > partition.offset ||
      context_.output.commit_with_metadata(id, partition.offset, partition.original_metadata) ==
          true)
    own_counts_.erase(partition.at);
}

void PoisonPillDetector::finish() {
  // If this fails, the next run is merely cautious.
  for (const auto& [id, partition] : partitions_)
    if (context_.input.find(id) && context_.output.position(id) <= partition.offset)
      (void)commit_metadata(id, partition.offset, {});
}

}  // namespace spool
