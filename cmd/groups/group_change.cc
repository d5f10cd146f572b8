#include "groups/group_change.h"

#include <algorithm>
#include <functional>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "backend/deleted_groups.h"
#include "backend/offset_ownership.h"
#include "backend/planned_move.h"
#include "base/csv.h"
#include "cli/console.h"
#include "cli/context.h"
#include "engine/rebuild/stage_rules.h"

namespace spool {
namespace {

/// Errc::kNotFound for a choice that matches none of the group's offsets.
Result<std::map<TopicPartition, OffsetValue>> chosen_offsets(
    Admin& admin, const std::string& name, const std::vector<TopicChoice>& topics) {
  TRY_ASSIGN(auto group, admin.fetch_offsets(name));
  if (!group || !has_begun(*group)) return fail(admin.unknown_group(name));
  for (const TopicChoice& one : topics)
    if (std::ranges::none_of(group->offsets,
                             [&](const auto& o) { return is_chosen({one}, o.first); }))
      return fail(Errc::kNotFound,
                  fmt::format("group '{}' has no offset for {}topic '{}'", name,
                              one.partitions ? "these partitions of " : "", one.topic));
  std::erase_if(group->offsets, [&](const auto& o) { return !is_chosen(topics, o.first); });
  return std::move(group->offsets);
}

/// Runs `change`, which gives the group these offsets, as a move that can be undone. Without
/// `changes` it deletes all offsets. `owner` is that of the new offsets.
Result<void> change_undoably(Admin& admin, AffectedStages& stages, const std::string& group,
                             std::string command, const std::vector<OffsetChange>* changes,
                             OffsetOwner owner, const std::function<Result<void>()>& change) {
  const auto fetched = admin.fetch_offsets(group);
  // ACLs may allow the change but not this look. After any other error the old offsets would be
  // lost.
  if (!fetched && fetched.error().code != Errc::kDenied) return fail(fetched.error());
  const GroupRecord record = fetched.value_or(std::nullopt).value_or(GroupRecord());
  OffsetsAfter after;
  if (changes == nullptr) {
    for (const auto& [at, value] : record.offsets)
      after[at] = std::nullopt;
  } else {
    for (const OffsetChange& c : *changes)
      after[c.at] = c.offset;
  }
  const bool is_copy = std::ranges::any_of(after, [](auto& a) { return a.second.has_value(); });
  if (is_copy)
    TRY(check_stage_move(admin, group, record, after,
                         "to store them again, use reset-offsets --to-group with --force"));
  std::set<std::string> topics;
  for (const auto& [at, offset] : after)
    topics.insert(at.topic);
  LogEnds ends(admin);
  ends.load(topics);
  OffsetsBefore before;
  for (const auto& [at, offset] : after) {
    OffsetBefore& entry = before[at];
    if (ends.topic(at.topic).value_or(nullptr) != nullptr) entry.topic_id = ends.id_of(at.topic);
    if (!record.offsets.contains(at)) continue;
    entry.offset = record.offsets.at(at).offset;
    entry.metadata = restorable_metadata(record.offsets.at(at).metadata);
  }
  PlannedMove move(admin, group, std::move(command), console());
  if (fetched) TRY(move.prepare(std::move(before), after, owner, PlannedMove::Point::kOptional));
  auto done = change();
  move.finish(done);
  if (done && !fetched)
    console().warning(fmt::format("the change of group '{}' cannot be undone: {}", group,
                                  fetched.error().summary()));
  const auto other_groups = [&] { return stages.groups_without(group); };
  if (done && !is_copy) report_deleted_stage(admin, other_groups, group, record, after, console());
  return done;
}

}  // namespace

int delete_groups(Admin& admin, AffectedStages& stages, const std::vector<std::string>& names,
                  bool if_exists) {
  const auto delete_one = [&](const std::string& name) -> Result<void> {
    TRY_ASSIGN(const auto lock, admin.lock_idle_group(name));
    return change_undoably(admin, stages, name, kDeleteGroupCommand, nullptr, OffsetOwner::kUnknown,
                           [&] { return admin.delete_group(name); });
  };
  int result = status::kOk;
  for (const std::string& name : names)
    if (const auto done = delete_one(name);
        !done && (!if_exists || done.error().code != Errc::kNotFound))
      result = report_error(done.error());
  // If this fails, the next deletion tries again.
  if (result == status::kOk && !names.empty()) (void)forget_deleted_groups(admin, names.front());
  return of_several(result, names.size());
}

Result<int> delete_offsets(Admin& admin, AffectedStages& stages, const std::string& name,
                           const std::vector<TopicChoice>& topics) {
  std::set<std::string> topic_names;
  for (const TopicChoice& choice : topics)
    topic_names.insert(choice.topic);
  TRY_ASSIGN(const auto lock, admin.lock_idle_group(name, topic_names));
  TRY_ASSIGN(const auto offsets, chosen_offsets(admin, name, topics));
  OffsetUpdate update;
  for (const auto& [at, value] : offsets)
    update.changes.push_back({at, std::nullopt, ""});
  TRY(change_undoably(admin, stages, name, "groups delete-offsets", &update.changes,
                      OffsetOwner::kUnknown, [&] { return admin.alter_offsets(name, update); }));
  return status::kOk;
}

Result<int> export_group(Admin& admin, const std::string& name,
                         const std::vector<TopicChoice>& topics) {
  TRY_ASSIGN(const auto offsets, chosen_offsets(admin, name, topics));
  std::string out;
  for (const auto& [at, value] : offsets)
    out +=
        fmt::format("{},{},{}\n", csv_field(at.topic), at.partition.value(), value.offset.value());
  return print_out(out);
}

Result<int> copy_group(Admin& admin, AffectedStages& stages, const std::string& from,
                       const std::string& to, const std::vector<TopicChoice>& topics) {
  if (from == to)
    return report_error(
        {Errc::kUsage, 0, fmt::format("group '{}' cannot be copied to itself", from)});
  TRY_ASSIGN(const auto lock, admin.lock_idle_group(to));
  OffsetUpdate update;
  // Listed first, so that a topic that is recreated after its offsets were read is noticed.
  TRY_ASSIGN(update.topics, admin.list_topics());
  TRY_ASSIGN(const auto offsets, chosen_offsets(admin, from, topics));
  std::set<std::string> copied;
  for (const auto& [at, value] : offsets) {
    update.changes.push_back({at, value.offset, value.metadata});
    copied.insert(at.topic);
  }
  std::erase_if(update.topics, [&](const TopicInfo& t) { return !copied.contains(t.name); });
  const OffsetOwner owner =
      OffsetOwnership::of_group(admin, from).owner_of(restorable_offsets(offsets));
  TRY(change_undoably(admin, stages, to, "groups copy", &update.changes, owner,
                      [&] { return admin.alter_offsets(to, update); }));
  return status::kOk;
}

}  // namespace spool
