#include "pipeline/crash_count.h"

#include <algorithm>
#include <csignal>

#include <fmt/format.h>

#include "base/text_file.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr std::string_view kCrashesPrefix = "spool.crashes=";
/// Longer than the work between two commits takes, even one record at a time.
constexpr std::int64_t kCautiousMs = 3000;

}  // namespace

Result<bool> CrashCount::mark(int id, Offset offset, const std::string& metadata) {
  const auto done = context_.committer.commit_by({{id, offset}}, [&](const auto& all) {
    return context_.subscription.commit(all, nullptr, metadata);
  });
  if (!done && done.error().code == Errc::kRebalancing) return false;
  TRY(done);
  lanes_[id].marked = offset;
  return true;
}

Result<bool> CrashCount::enter(ConsumedPartition& p) {
  const GroupOptions& options = context_.options.group;
  if (!options.dead_letter || lanes_.contains(p.id)) return true;
  const auto metadata = context_.subscription.committed_metadata(p);
  if (!metadata && context_.subscription.outlasts(metadata.error())) return false;
  TRY(metadata);
  std::int64_t crashes = 0;
  if (!metadata->starts_with(kCrashesPrefix) ||
      !number(std::string_view(*metadata).substr(kCrashesPrefix.size()), crashes)) {
    // Skipped records may have been committed already.
    return mark(p.id, std::max(p.processed, context_.committer.ready(p.id)),
                fmt::format("{}0", kCrashesPrefix));
  }
  lanes_[p.id] = {p.start, crashes, options.batch * options.jobs.value_or(1),
                  steady_ms() + kCautiousMs};
  suspects_.insert(p.id);
  return true;
}

bool CrashCount::suspects(int id) const {
  return suspects_.contains(id);
}

bool CrashCount::cautious() const {
  return std::ranges::any_of(suspects_, [&](int id) {
    const ConsumedPartition* const p = context_.subscription.find(id);
    return p != nullptr && (p->in_flight() || !p->caught_up);
  });
}

Result<CrashCount::Verdict> CrashCount::begin(const ConsumedPartition& p, Offset first,
                                              std::int64_t records, bool held) {
  if (!suspects(p.id) || held) return Verdict::kRun;
  Lane& lane = lanes_.at(p.id);
  if (first != lane.marked) lane.crashes = 0;
  if (lane.crashes >= kCrashesMax && records == 1) return Verdict::kDeadLetter;
  TRY_ASSIGN(
      const bool marked,
      mark(p.id, first, fmt::format("{}{}", kCrashesPrefix, records == 1 ? lane.crashes + 1 : 0)));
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
    if (context_.subscription.find(id) != nullptr && context_.committer.ready(id) <= lane.marked)
      (void)mark(id, lane.marked, {});
}

}  // namespace spool
