#include "reading/search_notice.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "reading/start_undo.h"

namespace spool {

void SearchNotice::add(const TopicPartition& at, const GroupRecord& group) {
  OffsetBefore& before = before_[at];
  const auto saved = group.offsets.find(at);
  if (saved == group.offsets.end()) return;
  before.offset = saved->second.offset;
  if (CommitNote::parse(saved->second.metadata).text().empty()) unnoted_[at] = saved->second.offset;
}

void SearchNotice::committed(const PartitionOffsets& offsets) {
  const auto passes_unnoted = [&](const auto& commit) {
    return unnoted_.contains(commit.first) && commit.second > unnoted_.at(commit.first);
  };
  if (std::ranges::none_of(offsets, passes_unnoted) || reported_.exchange(true)) return;
  reporter_.event(
      fmt::format("this search has moved group '{}' past the records that it read, also those that "
                  "did not match",
                  group_),
      {"to search without committing, add --peek", reset_back_hint(group_, before_)});
}

}  // namespace spool
