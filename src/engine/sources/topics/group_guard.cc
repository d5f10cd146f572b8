#include "engine/sources/topics/group_guard.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "backend/offset_ownership.h"
#include "base/shell_words.h"

namespace spool {

bool GroupGuard::applies_to(const JobOptions& options) {
  return options.name && !options.to && options.commit != CommitRule::kNever && !options.takes_over;
}

Error GroupGuard::refusal(std::string_view why) const {
  return {.code = Errc::kConflict,
          .context = fmt::format("group '{}' {}", *options_.name, why),
          .hints = {"to look without moving the group, use --peek",
                    "to take the group over, use --commit written"}};
}

Result<void> GroupGuard::before_join() {
  if (const auto id = is_plain_print() ? consumer_.foreign_member() : std::nullopt)
    return fail(refusal(fmt::format("is in use by another application (client ID '{}')", *id))
                    .with_hint(fmt::format("to share the application's work, use {}-X {}",
                                           backend_.store() != nullptr ? "-b with " : "",
                                           shell_word("client.id=" + *id))));
  if (options_.offsets_file) return {};
  TRY_ASSIGN(const PartitionOffsets offsets, consumer_.committed({}, false));
  update(offsets);
  return {};
}

void GroupGuard::update(const PartitionOffsets& offsets) {
  if (options_.offsets_file) return;  // The group's own offsets do not move.
  for (const auto& [at, offset] : offsets) {
    group_.offsets[at].offset = offset;
    group_.offsets[at].metadata = consumer_.fetched_metadata(at);
  }
}

Result<void> GroupGuard::check(const std::set<TopicPartition>& partitions) {
  std::set<std::string> topics;
  for (const TopicPartition& at : partitions)
    topics.insert(at.topic);
  for (const std::string& topic : topics) {
    const CommitNote note = CommitNote::newest(group_, topic);
    if (!note.targets.empty())
      return fail(refusal(fmt::format("reads '{}' with --to {}, which would miss these records",
                                      topic, *note.targets.begin())));
    if (note.has_program && is_plain_print())
      return fail(
          refusal(fmt::format("reads '{}' for a program, which would miss these records", topic)));
  }
  if (!is_attended_ || !is_plain_print()) return {};
  TRY_ASSIGN(const bool is_foreign, has_foreign_offsets(partitions));
  if (!is_foreign) return {};
  return fail(refusal("probably belongs to another application, which would miss these records"));
}

Result<bool> GroupGuard::has_foreign_offsets(const std::set<TopicPartition>& partitions) {
  OffsetsBefore offsets = restorable_offsets(group_.offsets);
  // A consumer commits only where it has read, so its backlog may be in partitions without offsets.
  if (std::ranges::all_of(partitions, [&](const auto& at) { return offsets.contains(at); }))
    std::erase_if(offsets, [&](const auto& entry) { return !partitions.contains(entry.first); });
  if (OffsetOwnership(std::nullopt).owner_of(offsets) == OffsetOwner::kSpool) return false;
  // The history can still show that spool has made a commit without metadata.
  TRY_ASSIGN(const auto admin, backend_.admin());
  return OffsetOwnership::of_group(*admin, *options_.name).owner_of(offsets) != OffsetOwner::kSpool;
}

}  // namespace spool
