#include "reading/search_notice.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "reading/start_undo.h"

namespace spool {

void SearchNotice::committed(const PartitionOffsets& offsets) {
  const auto passes_unnoted = [&](const auto& commit) {
    const auto before = before_.find(commit.first);
    return before != before_.end() && commit.second > before->second.offset &&
           CommitNote::parse(before->second.metadata).text().empty();
  };
  if (reported_ || std::ranges::none_of(offsets, passes_unnoted) || reported_.exchange(true))
    return;
  OffsetsBefore back;
  for (const auto& [at, value] : before_)
    back[at].offset = value.offset;
  reporter_.event(
      fmt::format("this search has moved group '{}' past the records that it read, also those that "
                  "did not match",
                  group_),
      {"to search without committing, add --peek", reset_back_hint(group_, back)});
}

}  // namespace spool
