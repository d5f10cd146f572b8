#include "group/offsets_ahead.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "group/commit_witness.h"
#include "log/lookup.h"
#include "log/state_file.h"

namespace spool {

std::vector<Diagnostic> offsets_ahead(Store& store,
                                      const std::map<std::string, GroupRecord>& groups) {
  struct Log {
    PartitionPlace place;
    std::optional<Offset> end;
  };
  std::map<TopicPartition, Log> logs;
  for (const auto& [name, group] : groups)
    for (const auto& [at, value] : group.offsets)
      logs.try_emplace(at);
  Result<TopicInfo> topic;
  for (auto& [at, log] : logs) {
    if (!topic || topic->name != at.topic) topic = store.find_topic(at.topic);
    if (!topic) continue;
    log.place = store.place(*topic, at.partition);
    // A log that cannot be read is reported when it is opened.
    if (const auto view = view_partition(store.env(), log.place)) log.end = view->log_end;
  }
  std::vector<Diagnostic> out;
  for (const auto& [name, group] : groups) {
    std::vector<std::string> ahead;
    for (const auto& [at, value] : group.offsets) {
      const auto& [place, end] = logs.at(at);
      if (!end) continue;
      if (value.offset > *end) {
        ahead.push_back(fmt::format("offset {} of {}-{}, which ends at {}", value.offset.value(),
                                    at.topic, at.partition.value(), end->value()));
      } else if (differs_from_witness(store.env(), place, value.offset,
                                      witness_in(value.metadata))) {
        out.push_back({Level::kWarning,
                       fmt::format("group '{}' committed offset {} of {}, which was restored or "
                                   "truncated and now has other records below that offset",
                                   name, value.offset.value(), place.name()),
                       {"the group skips them until 'spool reset-offsets' moves it back"}});
      }
    }
    if (!ahead.empty())
      out.push_back({Level::kWarning,
                     fmt::format("group '{}' has committed {}", name, fmt::join(ahead, ", and ")),
                     {"if the log was restored, reset the group, or it may skip new records"}});
  }
  return out;
}

std::vector<Diagnostic> offsets_ahead_of_copy(Store& store, const TopicInfo& topic) {
  Fs& fs = store.env().fs;
  const auto is_copy = [&](PartitionId partition) {
    const std::string dir = store.place(topic, partition).dir;
    const auto folder = fs.stat(dir);
    if (!folder) return false;
    const auto state = read_state(fs, dir);
    return state && (!*state || !(*state)->same_folder(*folder));
  };
  if (!topic.config.compacts() || std::ranges::none_of(topic.partitions, is_copy)) return {};
  // Damage in the offsets is for their readers to report.
  auto groups = OffsetStore(store).groups().value_or(std::map<std::string, GroupRecord>());
  for (auto& [name, group] : groups)
    std::erase_if(group.offsets, [&](const auto& o) { return o.first.topic != topic.name; });
  return offsets_ahead(store, groups);
}

}  // namespace spool
