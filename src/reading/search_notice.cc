#include "reading/search_notice.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "reading/start_undo.h"

namespace spool {

SearchNotice::SearchNotice(std::string group, const GroupRecord& found,
                           const PartitionOffsets& log_starts, Reporter reporter)
    : group_(std::move(group)), reporter_(std::move(reporter)) {
  const auto lacks_note = [](const auto& entry) {
    return CommitNote::parse(entry.second.metadata).text().empty();
  };
  // A consumer commits only where it has read, so its backlog may be in partitions without offsets.
  const bool has_other_consumer = std::ranges::any_of(found.offsets, lacks_note);
  for (const auto& [at, log_start] : log_starts) {
    const auto saved = found.offsets.find(at);
    if (saved == found.offsets.end()) {
      before_[at].offset = std::nullopt;
      if (has_other_consumer) backlog_starts_[at] = log_start;
    } else {
      before_[at].offset = saved->second.offset;
      if (lacks_note(*saved)) backlog_starts_[at] = saved->second.offset;
    }
  }
}

void SearchNotice::committed(const PartitionOffsets& offsets) {
  const auto skips_backlog = [&](const auto& commit) {
    const auto start = backlog_starts_.find(commit.first);
    return start != backlog_starts_.end() && commit.second > start->second;
  };
  if (std::ranges::none_of(offsets, skips_backlog) || reported_.exchange(true)) return;
  reporter_.event(
      fmt::format("this search has moved group '{}' past the records that it read, also those that "
                  "did not match",
                  group_),
      {"to search without committing, add --peek", reset_back_hint(group_, before_)});
}

}  // namespace spool
