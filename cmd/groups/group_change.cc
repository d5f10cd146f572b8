#include "groups/group_change.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "cli/context.h"

namespace spool {

int delete_groups(GroupBook& book, const std::vector<std::string>& names) {
  int result = status::kOk;
  for (const std::string& name : names) {
    const auto done = without_members(book, name, {}, false, [&]() -> Result<void> {
      TRY_ASSIGN(const auto group, book.offsets().group(name));
      if (!group) return fail(Errc::kNotFound, fmt::format("group '{}' does not exist", name));
      return book.remove(name);
    });
    if (done) continue;
    const int failed = report_error(done.error());
    // One of several: the others are still deleted.
    result = names.size() == 1 ? failed : status::kFailure;
  }
  return result;
}

namespace {

Result<decltype(GroupRecord::offsets)> chosen_offsets(GroupBook& book, const std::string& name,
                                                      const std::vector<TopicChoice>& topics) {
  TRY_ASSIGN(auto group, committed_by(book.offsets(), name));
  if (!group) return fail(Errc::kNotFound, fmt::format("group '{}' does not exist", name));
  TRY(keep_chosen(name, topics, group->offsets));
  return std::move(group->offsets);
}

}  // namespace

int delete_offsets(GroupBook& book, const std::string& name,
                   const std::vector<TopicChoice>& topics) {
  const auto done = without_members(book, name, topics, false, [&]() -> Result<void> {
    TRY_ASSIGN(const auto offsets, chosen_offsets(book, name, topics));
    std::vector<OffsetChange> changes;
    for (const auto& [at, value] : offsets)
      changes.push_back({at, std::nullopt, ""});
    return book.change(name, changes);
  });
  return done ? status::kOk : report_error(done.error());
}

int export_group(GroupBook& book, const std::string& name, const std::vector<TopicChoice>& topics) {
  const auto offsets = chosen_offsets(book, name, topics);
  if (!offsets) return report_error(offsets.error());
  std::string out;
  for (const auto& [at, value] : *offsets)
    out += fmt::format("{},{},{}\n", at.topic, at.partition.value(), value.offset.value());
  return print_out(out);
}

int copy_group(GroupBook& book, const std::string& from, const std::string& to,
               const std::vector<TopicChoice>& topics) {
  if (from == to) {
    say(fmt::format("group '{}' cannot be copied to itself", from));
    return status::kUsage;
  }
  const auto done = without_members(book, to, {}, false, [&]() -> Result<void> {
    // Before the offsets are read: those of a topic that is gone then may be copied as they are.
    TRY_ASSIGN(auto there, book.store().list_topics());
    TRY_ASSIGN(const auto offsets, chosen_offsets(book, from, topics));
    std::vector<OffsetChange> changes;
    std::set<std::string> copied;
    for (const auto& [at, value] : offsets) {
      changes.push_back({at, value.offset, value.metadata});
      copied.insert(at.topic);
    }
    std::erase_if(there, [&](const TopicInfo& topic) { return !copied.contains(topic.name); });
    return book.change(to, changes, topics_stay(book.store(), there));
  });
  return done ? status::kOk : report_error(done.error());
}

}  // namespace spool
