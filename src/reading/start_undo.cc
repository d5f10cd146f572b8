#include "reading/start_undo.h"

#include <algorithm>
#include <map>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/shell_words.h"

namespace spool {

Result<void> StartUndo::record(const OffsetsBefore& before, const PartitionOffsets& starts) {
  before_.insert(before.begin(), before.end());
  if (std::ranges::all_of(starts,
                          [&](const auto& s) { return before.at(s.first).offset == s.second; }))
    return {};
  if (!point_) {
    TRY_ASSIGN(admin_, backend_.admin());
    point_.emplace(*admin_, group_);
  }
  auto prepared = point_->prepare(before_, UndoPoint::Change::kStart);
  if (prepared || prepared.error().code == Errc::kCancelled) return prepared;
  report_unrecorded_undo(reporter_, Level::kEvent, group_, before, prepared.error());
  return {};
}

bool StartUndo::was_reset_to(const TopicPartition& at, Offset offset) {
  const auto admin = backend_.admin();
  if (!admin) return false;
  const auto point = UndoPoint(**admin, group_).read();
  return point && point->offsets.contains(at) &&
         point->offsets.at(at).offset.value_or(offset) >= offset;
}

void StartUndo::committed(const PartitionOffsets& offsets) {
  const std::lock_guard guard(mutex_);
  for (const auto& [at, offset] : offsets)
    committed_[at] = offset;
}

void StartUndo::finish() {
  if (!point_) return;
  const std::lock_guard guard(mutex_);
  const bool moved = std::ranges::any_of(committed_, [&](const auto& c) {
    return before_.contains(c.first) && before_.at(c.first).offset != c.second;
  });
  (void)point_->finish(moved);  // if it fails, the point is judged when it is next used
}

std::string reset_back_hint(const std::string& group, const OffsetsBefore& before) {
  // A reset cannot remove an offset, so a partition that had none is rewound, and then its offset
  // is deleted. The deletion always finds one, and if ACLs deny it, no record is skipped.
  std::string rows;
  std::map<std::string, std::vector<std::int32_t>> unset;
  for (const auto& [at, entry] : before) {
    rows += fmt::format(" {},{},{}", at.topic, at.partition.value(),
                        entry.offset.value_or(Offset(0)).value());
    if (!entry.offset) unset[at.topic].push_back(at.partition.value());
  }
  const std::string reset = "reset-offsets -g " + shell_word(group) + " --from-file - --execute";
  const std::string hint =
      fmt::format(R"(to go back, run: printf '%s\n'{} | {})", rows, spool_command(reset));
  std::string deletion = "groups delete-offsets " + shell_word(group);
  for (const auto& [topic, partitions] : unset)
    deletion += fmt::format(" -t {}:{}", topic, fmt::join(partitions, ","));
  return unset.empty() ? hint : hint + " && " + spool_command(deletion);
}

void report_unrecorded_undo(const Reporter& reporter, Level level, const std::string& group,
                            const OffsetsBefore& before, const Error& error) {
  Diagnostic out{level, unrecorded_undo_warning(group, before, error), error.hints};
  if (out.text.empty()) return;
  out.hints.push_back(reset_back_hint(group, before));
  reporter.report(out);
}

}  // namespace spool
