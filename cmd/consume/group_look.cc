#include "consume/group_look.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/shell_words.h"
#include "cli/console.h"

namespace spool {

GroupLook group_look(const GroupOptions& group, bool filters) {
  if (group.peeked) return group.to || group.dead_letter ? GroupLook::kTrial : GroupLook::kPeek;
  if (!group.name || group.offsets_file) return GroupLook::kNone;
  if (group.commit == CommitRule::kNever)
    return console().shows(Level::kRoutine) ? GroupLook::kTrial : GroupLook::kNone;
  const bool only_prints = !group.to && !group.dead_letter && !group.exec && !group.ack_fd;
  return filters && only_prints && console().shows(Level::kEvent) ? GroupLook::kSearch
                                                                  : GroupLook::kNone;
}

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

}  // namespace spool
