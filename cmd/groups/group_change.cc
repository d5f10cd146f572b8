#include "groups/group_change.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/csv.h"
#include "cli/context.h"

namespace spool {
namespace {

/// Errc::kNotFound for a choice that matches none of the group's offsets.
Result<std::map<TopicPartition, OffsetValue>> chosen_offsets(
    Admin& admin, const std::string& name, const std::vector<TopicChoice>& topics) {
  TRY_ASSIGN(auto group, admin.fetch_offsets(name));
  if (!group || !has_begun(*group)) return fail(unknown_group(name));
  for (const TopicChoice& one : topics)
    if (std::ranges::none_of(group->offsets,
                             [&](const auto& o) { return is_chosen({one}, o.first); }))
      return fail(Errc::kNotFound,
                  fmt::format("group '{}' has no offset for {}topic '{}'", name,
                              one.partitions ? "these partitions of " : "", one.topic));
  std::erase_if(group->offsets, [&](const auto& o) { return !is_chosen(topics, o.first); });
  return std::move(group->offsets);
}

}  // namespace

int delete_groups(Admin& admin, const std::vector<std::string>& names, bool if_exists) {
  const auto delete_one = [&](const std::string& name) -> Result<void> {
    TRY_ASSIGN(const auto lock, admin.lock_idle_group(name));
    return admin.delete_group(name);
  };
  int result = status::kOk;
  for (const std::string& name : names)
    if (const auto done = delete_one(name);
        !done && (!if_exists || done.error().code != Errc::kNotFound))
      result = report_error(done.error());
  return of_several(result, names.size());
}

Result<int> delete_offsets(Admin& admin, const std::string& name,
                           const std::vector<TopicChoice>& topics) {
  std::set<std::string> topic_names;
  for (const TopicChoice& choice : topics)
    topic_names.insert(choice.topic);
  TRY_ASSIGN(const auto lock, admin.lock_idle_group(name, topic_names));
  TRY_ASSIGN(const auto offsets, chosen_offsets(admin, name, topics));
  OffsetUpdate update;
  for (const auto& [at, value] : offsets)
    update.changes.push_back({at, std::nullopt, ""});
  TRY(admin.alter_offsets(name, update));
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

Result<int> copy_group(Admin& admin, const std::string& from, const std::string& to,
                       const std::vector<TopicChoice>& topics) {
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
  TRY(admin.alter_offsets(to, update));
  return status::kOk;
}

}  // namespace spool
