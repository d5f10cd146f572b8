#include "engine/rebuild/waiting.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {
namespace {

/// Fails if a stage that leads to one of the `topics` has yet to begin with its records. The
/// message continues `subject`.
Result<void> check_refilled(Admin& admin, const Admin::Groups& groups,
                            const std::set<std::string>& topics, std::string_view subject) {
  std::vector<std::string> wanted(topics.begin(), topics.end());
  for (std::size_t i = 0; i < wanted.size(); ++i)
    for (const auto& [name, writer] : groups) {
      if (!writer) continue;
      for (const auto& [at, commit] : writer->record.offsets) {
        if (!CommitNote::parse(commit.metadata).writes(wanted[i])) continue;
        TRY(check_not_rebuilding(name, commit.metadata));
        // A run on an input that is still empty may commit, but stays at its first offset.
        if (StageMark::parse(commit.metadata).first != commit.offset) continue;
        const std::map<PartitionId, LogRange> unread{
            {at.partition, {commit.offset, Offset(INT64_MAX)}}};
        if (topic_may_have_records(admin, at.topic, unread))
          return fail(Errc::kConflict,
                      fmt::format("{} on '{}', which group '{}' has not refilled since the rebuild",
                                  subject, wanted[i], name),
                      {fmt::format("run the stage of group '{}' first", name)});
        if (!std::ranges::contains(wanted, at.topic)) wanted.push_back(at.topic);
      }
    }
  return {};
}

/// Returns a search of all groups, which keeps them in `groups`.
GroupSearch search_into(Admin& admin, Admin::Groups& groups) {
  return [&]() -> Result<const Admin::Groups*> {
    TRY_ASSIGN(groups, admin.describe_groups([](const std::string&) { return true; }));
    return &groups;
  };
}

}  // namespace

Result<void> check_lookups_refilled(Admin& admin, const GroupSearch& groups,
                                    const std::string& group,
                                    const std::set<std::string>& lookups) {
  TRY_ASSIGN(const Admin::Groups* const all, groups());
  return check_refilled(admin, *all, lookups,
                        fmt::format("the lookups of group '{}' depend", group));
}

Result<void> check_held_reset(Admin& admin, const std::string& group,
                              const std::set<std::string>& topics) {
  if (topics.empty()) return {};
  Admin::Groups all;
  TRY(search_into(admin, all)());
  return check_refilled(admin, all, topics,
                        fmt::format("the new offsets of group '{}' depend", group));
}

Result<void> check_not_waiting(Admin& admin, const GroupView& group) {
  const auto& offsets = group.record.offsets;
  for (const auto& [at, commit] : offsets) {
    TRY(check_not_rebuilding(group.name, commit.metadata));
    TRY(check_not_held(group.name, at.topic, commit.metadata));
  }
  const auto restarts = [](const auto& commit) { return is_restart(commit.second.metadata); };
  if (offsets.empty() || !std::ranges::all_of(offsets, restarts)) return {};
  const CommitNote note = CommitNote::parse(offsets.begin()->second.metadata);
  if (!note.store.empty())
    return fail(Errc::kConflict,
                fmt::format("group '{}' has not run since the rebuild, and needs {} to be empty",
                            group.name, note.store));
  if (note.tables.empty()) return {};
  Admin::Groups all;
  return check_lookups_refilled(admin, search_into(admin, all), group.name, note.tables);
}

}  // namespace spool
