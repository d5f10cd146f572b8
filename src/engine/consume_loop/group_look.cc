#include "engine/consume_loop/group_look.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/admin.h"
#include "base/shell_words.h"

namespace spool {
namespace {

enum class GroupLook : std::uint8_t {
  kNone,
  kPeek,
  kTrial,   ///< This is --commit never, which often has a new group.
  kDryRun,  ///< A stage is tried before its first run, so its group need not exist.
};

GroupLook group_look(const JobOptions& group, const Reporter& reporter) {
  if (group.peeked)
    return group.to || group.dead_letter || group.has_store() ? GroupLook::kDryRun
                                                              : GroupLook::kPeek;
  if (!group.name || group.offsets_file) return GroupLook::kNone;
  const bool is_trial = group.commit == CommitRule::kNever && reporter.shows(Level::kRoutine);
  return is_trial ? GroupLook::kTrial : GroupLook::kNone;
}

/// For a read that commits nothing, where a mistyped group would look like one that is far behind.
void report_missing_offsets(const Admin& admin, const JobOptions& group, GroupLook look,
                            const GroupRecord& found, const std::vector<std::string>& topics,
                            const Reporter& reporter) {
  const std::string& name = group.peeked ? *group.peeked : *group.name;
  const Level level = look == GroupLook::kPeek ? Level::kEvent : Level::kRoutine;
  if (found.offsets.empty() && look == GroupLook::kDryRun) return;
  if (found.offsets.empty())
    return reporter.report({level,
                            admin.unknown_group(name).context + ", or has committed nothing",
                            {"to see the groups, run: " + spool_command("groups list")}});
  std::vector<std::string> missing;
  for (const std::string& topic : topics)
    if (const auto first = found.offsets.lower_bound({topic, PartitionId(0)});
        first == found.offsets.end() || first->first.topic != topic)
      missing.push_back(topic);
  if (missing.empty()) return;
  reporter.report(
      {level,
       fmt::format("group '{}' has no offsets in topic{} '{}'", name,
                   missing.size() == 1 ? "" : "s", fmt::join(missing, "', '")),
       {"to see its topics, run: " + spool_command("groups describe " + shell_word(name))}});
}

}  // namespace

Result<void> discover_with_group(Backend& backend, Consumer& consumer, SinkContext& context,
                                 bool is_attended) {
  const ConsumeOptions& options = context.options;
  Subscription& subscription = context.subscription;
  const JobOptions& group = options.group;
  if (GroupGuard::applies_to(group))
    TRY(subscription.group_guard.emplace(backend, consumer, group, is_attended).before_join());
  const GroupLook look = group_look(group, context.reporter());
  const bool may_be_first_run = group.name && !group.offsets_file && options.has_start();
  if (look == GroupLook::kNone && !may_be_first_run) return subscription.discover();
  TRY_ASSIGN(const auto admin, backend.admin());
  GroupRecord& found = subscription.group_before;
  TRY_ASSIGN(found, admin->offsets_or_none(group.peeked ? *group.peeked : *group.name));
  TRY(subscription.discover());
  if (look != GroupLook::kNone)
    report_missing_offsets(*admin, group, look, found, subscription.topic_names(),
                           context.reporter());
  return {};
}

}  // namespace spool
