#include "engine/programs/poison_pill_detector.h"

#include <algorithm>
#include <csignal>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "base/text_file.h"
#include "runtime/status.h"

namespace spool {
namespace {

/// Longer than the work between two commits takes, even one record at a time.
constexpr std::int64_t kCautiousMs = 3000;
constexpr std::int64_t kFirstMark = -1;

std::string crash_mark(std::int64_t crashes) {
  return crashes < kFirstMark ? "" : fmt::format("{}{}", kCrashesWord, crashes);
}

}  // namespace

Result<bool> PoisonPillDetector::mark(int id, Offset offset, const std::string& metadata) {
  TRY_ASSIGN(const bool marked, context_.output.set_mark(id, offset, metadata));
  if (marked) lanes_[id].marked = offset;
  return marked;
}

Result<bool> PoisonPillDetector::enter(int id, const TopicPartition& at) {
  const GroupOptions& options = context_.rules.options;
  if (!options.dead_letter || lanes_.contains(id)) return true;
  TRY_ASSIGN(const auto metadata, context_.output.mark(id));
  if (!metadata) return false;
  std::int64_t crashes = 0;
  if (!number(metadata_value(*metadata, kCrashesWord), crashes) || crashes < kFirstMark)
    crashes = kFirstMark - 1;
  if (const auto own = own_marks_.find(at); own != own_marks_.end() && own->second == crashes)
    --crashes;
  Lane lane{.marked = context_.output.position(id), .found = crash_mark(crashes), .at = at};
  if (crashes < 0) {
    TRY_ASSIGN(const bool marked,
               context_.output.set_mark(id, lane.marked, crash_mark(crashes + 1)));
    if (!marked) return false;
    own_marks_[at] = crashes + 1;
    lanes_[id] = std::move(lane);
    return true;
  }
  if (suspects_.empty())
    context_.reporter().event(
        fmt::format("{}: spool was killed here more than once, so it runs one job at a time for a "
                    "while, to find a fatal record",
                    context_.place(at, lane.marked)));
  lane.marked = context_.input.find(id)->start;
  lane.crashes = crashes;
  lane.cautious_for = options.batch * options.jobs.value_or(1);
  lane.cautious_until_ms = steady_ms() + kCautiousMs;
  lanes_[id] = std::move(lane);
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
  Lane& lane = lanes_.at(id);
  if (first != lane.marked) {
    lane.crashes = 0;
    lane.found.clear();
  }
  if (lane.crashes >= kCrashesMax && records == 1) return Verdict::kDeadLetter;
  TRY_ASSIGN(const bool marked, mark(id, first, crash_mark(records == 1 ? lane.crashes + 1 : 0)));
  return marked ? Verdict::kRun : Verdict::kNotNow;
}

void PoisonPillDetector::survived(int id, std::int64_t records) {
  if (!suspects(id)) return;
  Lane& lane = lanes_.at(id);
  lane.crashes = 0;
  lane.limit = std::max(lane.limit, 2 * records);
  lane.cautious_for -= records;
  if (lane.cautious_for <= 0 && steady_ms() >= lane.cautious_until_ms) suspects_.erase(id);
}

Failure PoisonPillDetector::crash() {
  return {
      fmt::format("spool was killed {} times in a row while it ran this record alone", kCrashesMax),
      {status::kSignal + SIGKILL},
      kCrashesMax};
}

void PoisonPillDetector::leave(int id) {
  const auto left = lanes_.extract(id);
  suspects_.erase(id);
  // After a transaction in doubt, this commit could rewind the group.
  if (!left || context_.output.state() != ProgramOutput::State::kReady) return;
  const Lane& lane = left.mapped();
  if (context_.output.position(id) > lane.marked ||
      context_.output.set_mark(id, lane.marked, lane.found) == true)
    own_marks_.erase(lane.at);
}

void PoisonPillDetector::finish() {
  // If this fails, the next run is merely cautious.
  for (const auto& [id, lane] : lanes_)
    if (context_.input.find(id) && context_.output.position(id) <= lane.marked)
      (void)mark(id, lane.marked, {});
}

}  // namespace spool
