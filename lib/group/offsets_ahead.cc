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
    std::vector<const OffsetValue*> commits;
    std::map<Offset, LocalRecord> records;  ///< that their witnesses name
  };
  std::map<TopicPartition, Log> logs;
  for (const auto& [name, group] : groups)
    for (const auto& [at, value] : group.offsets)
      logs[at].commits.push_back(&value);
  Result<TopicInfo> topic;
  for (auto& [at, log] : logs) {
    if (!topic || topic->name != at.topic) topic = store.find_topic(at.topic);
    if (!topic) continue;
    log.place = store.place(*topic, at.partition);
    // A log that cannot be read is reported when it is opened.
    if (const auto view = view_partition(store.env(), log.place)) log.end = view->log_end;
    std::set<Offset> witnessed;
    for (const OffsetValue* value : log.commits)
      if (const auto then = witnessed_record(log.place, value->offset, witness_in(value->metadata));
          then && value->offset <= log.end)
        witnessed.insert(then->offset);
    log.records = local_records(store.env(), log.place, witnessed);
  }
  std::vector<Diagnostic> out;
  for (const auto& [name, group] : groups) {
    std::vector<std::string> ahead;
    for (const auto& [at, value] : group.offsets) {
      const auto& [place, end, commits, records] = logs.at(at);
      if (!end) continue;
      const auto then = witnessed_record(place, value.offset, witness_in(value.metadata));
      const auto now = then ? records.find(then->offset) : records.end();
      if (value.offset > *end) {
        ahead.push_back(fmt::format("offset {} of {}-{}, which ends at {}", value.offset.value(),
                                    at.topic, at.partition.value(), end->value()));
      } else if (now != records.end() && now->second.checksum != then->checksum) {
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
