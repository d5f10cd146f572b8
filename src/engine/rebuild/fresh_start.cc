#include "engine/rebuild/fresh_start.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/shell_words.h"

namespace spool {

std::string fresh_start_hint(Admin& admin, const std::string& group, const CommitNote& note,
                             std::string_view without_readers) {
  // Without the right to list groups, no reader is known.
  const auto all =
      admin.describe_groups([](const std::string&) { return true; }).value_or(Admin::Groups());
  std::set<std::string> targets = note.targets;
  std::map<std::pair<std::string, std::string>, CommitNote> stages;  // by group and input
  for (const auto& [name, other] : all)
    for (const std::string& input : other ? inputs_of(other->record) : std::set<std::string>()) {
      const CommitNote& its = stages[{name, input}] = CommitNote::newest(other->record, input);
      if (name == group) targets.insert_range(its.targets);
    }

  std::set<std::string> read;
  std::set<std::string> rebuildable;
  for (const auto& [key, its] : stages) {
    const auto& [name, input] = key;
    if (name == group || !any_target_covers(targets, input)) continue;
    read.insert(input);
    if (!its.targets.empty() || !its.store.empty()) rebuildable.insert(name);
  }
  if (read.empty()) return std::string(without_readers);
  for (const auto& [key, its] : stages)
    if (its.writes(*read.begin()))
      return fmt::format("keep the target '{}', which has readers; {}", *read.begin(),
                         rebuild_hint(key.first));

  // No commit names the targets, so they are loaded again like an input.
  std::erase_if(targets, is_target_pattern);
  targets.merge(read);
  if (note.state) targets.insert(*note.state);
  const std::string names = fmt::format("'{}'", fmt::join(targets, "' and '"));
  if (rebuildable.empty())
    return fmt::format("to start afresh, delete {}; the readers then get all results again", names);
  // A reader that ran between these steps would store the old results again.
  return fmt::format(
      "to start afresh, pause the pipeline, rebuild the readers, and then delete {}; first run: {}",
      names, joint_rebuild_command(rebuildable));
}

std::string joint_rebuild_command(const std::set<std::string>& groups, std::string_view keep) {
  std::string options;
  for (const std::string& group : groups)
    options += " -g " + shell_word(group);
  return rebuild_command(options, keep);
}

}  // namespace spool
