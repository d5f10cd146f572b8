#include "consume/group_look.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/admin.h"
#include "base/shell_words.h"
#include "cli/console.h"

namespace spool {
namespace {

enum class GroupLook : std::uint8_t {
  kNone,
  kPeek,
  kTrial,   ///< --dry-run or --commit never, which often have a new group
  kSearch,  ///< a filtered read that commits, and has no target or program
};

GroupLook group_look(const GroupOptions& group, bool filters) {
  if (group.peeked) return group.to || group.dead_letter ? GroupLook::kTrial : GroupLook::kPeek;
  if (!group.name || group.offsets_file) return GroupLook::kNone;
  if (group.commit == CommitRule::kNever)
    return console().shows(Level::kRoutine) ? GroupLook::kTrial : GroupLook::kNone;
  const bool only_prints = !group.to && !group.dead_letter && !group.exec && !group.ack_fd;
  return filters && only_prints && console().shows(Level::kEvent) ? GroupLook::kSearch
                                                                  : GroupLook::kNone;
}

/// For a read that commits nothing, where a mistyped group would look like one that is far behind.
void report_missing_offsets(const GroupOptions& group, GroupLook look, const GroupRecord& found,
                            const std::vector<std::string>& topics) {
  const std::string& name = group.peeked ? *group.peeked : *group.name;
  const Level level = look == GroupLook::kPeek ? Level::kEvent : Level::kRoutine;
  if (found.offsets.empty())
    return console().report(
        {level,
         fmt::format("group '{}' does not exist, or has committed nothing", name),
         {"to see the groups, run: " + spool_command("groups list")}});
  std::vector<std::string> missing;
  for (const std::string& topic : topics)
    if (const auto first = found.offsets.lower_bound({topic, PartitionId(0)});
        first == found.offsets.end() || first->first.topic != topic)
      missing.push_back(topic);
  if (missing.empty()) return;
  console().report(
      {level,
       fmt::format("group '{}' has no offsets in topic{} '{}'", name,
                   missing.size() == 1 ? "" : "s", fmt::join(missing, "', '")),
       {"to see its topics, run: " + spool_command("groups describe " + shell_word(name))}});
}

}  // namespace

Result<void> discover_with_group(Backend& backend, const GroupOptions& group, bool filters,
                                 Subscription& subscription) {
  const GroupLook look = group_look(group, filters);
  if (look == GroupLook::kNone) return subscription.discover();
  TRY_ASSIGN(const auto admin, backend.admin());
  auto fetched = admin->fetch_offsets(group.peeked ? *group.peeked : *group.name);
  // A search needs them only for its notice, and reports an outage when it joins.
  if (look != GroupLook::kSearch) TRY(fetched);
  const GroupRecord found = fetched && *fetched ? std::move(**fetched) : GroupRecord();
  for (const auto& [at, committed] : found.offsets)
    subscription.peeked[at] = committed.offset;
  TRY(subscription.discover());
  if (look != GroupLook::kSearch) {
    report_missing_offsets(group, look, found, subscription.topic_names());
    return {};
  }
  PartitionOffsets log_starts;
  for (const ConsumedPartition& p : subscription.partitions())
    log_starts[p.at()] = std::max(p.fetcher->log_start, Offset(0));
  subscription.search.emplace(*group.name, found, log_starts, console());
  return {};
}

}  // namespace spool
