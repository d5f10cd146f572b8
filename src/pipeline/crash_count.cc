#include "pipeline/crash_count.h"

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

}  // namespace

Result<bool> CrashCount::mark(int id, Offset offset, const std::string& metadata) {
  TRY_ASSIGN(const bool marked, context_.output.set_mark(id, offset, metadata));
  if (marked) lanes_[id].marked = offset;
  return marked;
}

Result<bool> CrashCount::enter(int id) {
  const GroupOptions& options = context_.rules.options;
  if (!options.dead_letter || lanes_.contains(id)) return true;
  TRY_ASSIGN(const auto metadata, context_.output.mark(id));
  if (!metadata) return false;
  std::int64_t crashes = 0;
  if (!number(metadata_value(*metadata, kCrashesWord), crashes)) {
    return mark(id, context_.output.position(id), fmt::format("{}0", kCrashesWord));
  }
  lanes_[id] = {context_.input.find(id)->start, crashes, options.batch * options.jobs.value_or(1),
                steady_ms() + kCautiousMs};
  suspects_.insert(id);
  return true;
}

bool CrashCount::suspects(int id) const {
  return suspects_.contains(id);
}

bool CrashCount::cautious() const {
  return std::ranges::any_of(suspects_, [&](int id) {
    const auto p = context_.input.find(id);
    return p && (p->in_flight || !p->caught_up);
  });
}

Result<CrashCount::Verdict> CrashCount::begin(int id, Offset first, std::int64_t records,
                                              bool held) {
  if (!suspects(id) || held) return Verdict::kRun;
  Lane& lane = lanes_.at(id);
  if (first != lane.marked) lane.crashes = 0;
  if (lane.crashes >= kCrashesMax && records == 1) return Verdict::kDeadLetter;
  TRY_ASSIGN(
      const bool marked,
      mark(id, first, fmt::format("{}{}", kCrashesWord, records == 1 ? lane.crashes + 1 : 0)));
  return marked ? Verdict::kRun : Verdict::kNotNow;
}

void CrashCount::survived(int id, std::int64_t records) {
  if (!suspects(id)) return;
  Lane& lane = lanes_.at(id);
  lane.crashes = 0;
  lane.limit = std::max(lane.limit, 2 * records);
  lane.cautious_for -= records;
  if (lane.cautious_for <= 0 && steady_ms() >= lane.cautious_until_ms) suspects_.erase(id);
}

Failure CrashCount::crash() {
  return {
      fmt::format("spool was killed {} times in a row while it ran this record alone", kCrashesMax),
      {status::kSignal + SIGKILL},
      kCrashesMax};
}

void CrashCount::finish() {
  // If this fails, the next run is merely cautious.
  for (const auto& [id, lane] : lanes_)
    if (context_.input.find(id) && context_.output.position(id) <= lane.marked)
      (void)mark(id, lane.marked, {});
}

}  // namespace spool
