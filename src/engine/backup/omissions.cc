#include "engine/backup/omissions.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/shell_words.h"
#include "store/startup_defaults.h"

namespace spool::backup {
namespace {

/// A file counts by its name, because a healthy job changes its resume file in every run.
void note_omitted_files(const LogEnv& source, const Snapshot& snapshot, const Manifest& previous,
                        Manifest& next, std::vector<Diagnostic>& out) {
  OmittedFiles files = snapshot.omitted;
  for (const auto& [folder, partition] : snapshot.partitions)
    for (const auto& [name, stat] : partition.omitted)
      files[join_path(folder, name)] = stat;
  std::optional<std::size_t> last_new;
  for (const auto& [name, stat] : files) {
    if (name.ends_with(".tmp") && files.contains(name.substr(0, name.rfind('.')))) continue;
    const std::uint32_t checksum = crc32c(as_bytes(name));
    next.omitted.insert(checksum);
    const bool is_new = !previous.omitted.contains(checksum);
    if (is_new) last_new = out.size();
    out.push_back({is_new ? Level::kEvent : Level::kRoutine,
                   fmt::format("the backup leaves out '{}'", join_path(source.root, name))});
  }
  if (last_new)
    out[*last_new].hints = {
        "keep the files that you need outside the log directory, and copy the resume files of jobs "
        "with -b before each backup"};
}

void note_broker_defaults(const LogEnv& source, const Snapshot& snapshot, const Manifest& previous,
                          Manifest& next, std::vector<Diagnostic>& out) {
  auto defaults = read_startup_defaults(source);
  if (!defaults) {
    out.push_back({Level::kEvent,
                   "the broker's retention defaults are unknown: " + defaults.error().summary(),
                   {"restart the broker, or delete that file"}});
    next.broker_defaults = previous.broker_defaults;
    return;
  }
  // This one is listed even if it is the built-in default, which has changed between releases.
  if (!defaults->is_set("retention.ms")) defaults->keep("retention.ms", "-1");
  const auto dynamic = snapshot.files.find("spool.configs");
  for (const auto& [name, value] : defaults->values()) {
    const std::string config(find_topic_config(name)->broker_name);
    // A dynamic config takes precedence, and is in the backup.
    if (dynamic != snapshot.files.end() &&
        dynamic->second.find(' ' + config + ' ') != std::string::npos)
      continue;
    const auto uses_default = [&](const TopicInfo& topic) {
      return !is_internal_topic(topic.name) && !topic.config.is_set(name);
    };
    if (std::ranges::none_of(snapshot.topics, uses_default)) continue;
    next.broker_defaults[config] = value;
    if (value == find_topic_config(name)->preset) continue;
    const auto known = previous.broker_defaults.find(config);
    const bool is_new = known == previous.broker_defaults.end() || known->second != value;
    out.push_back(
        {is_new ? Level::kEvent : Level::kRoutine,
         fmt::format("the backup leaves out {}={}, which the source's broker was started with",
                     config, value),
         {fmt::format("set {} on the topics, or give -c {} to any broker that serves the copy",
                      name, shell_word(config + '=' + value))}});
  }
}

}  // namespace

std::vector<Diagnostic> note_omissions(const LogEnv& source, const Snapshot& snapshot,
                                       const Manifest& previous, Manifest& next) {
  std::vector<Diagnostic> out;
  note_omitted_files(source, snapshot, previous, next, out);
  note_broker_defaults(source, snapshot, previous, next, out);
  return out;
}

}  // namespace spool::backup
