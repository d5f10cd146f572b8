#include "broker/group/offsets_ahead.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "log/lookup.h"

namespace spool {

std::vector<std::string> offsets_ahead(Store& store,
                                       const std::map<std::string, GroupRecord>& groups) {
  std::map<TopicPartition, std::optional<Offset>> ends;
  for (const auto& [name, group] : groups)
    for (const auto& [at, value] : group.offsets)
      ends.try_emplace(at);
  Result<TopicInfo> topic;
  for (auto& [at, end] : ends) {
    if (!topic || topic->name != at.topic) topic = store.find_topic(at.topic);
    if (!topic) continue;
    // A log that cannot be read is reported when it is opened.
    if (const auto view = view_partition(store.env(), store.place(*topic, at.partition)))
      end = view->log_end;
  }
  std::vector<std::string> out;
  for (const auto& [name, group] : groups) {
    std::vector<std::string> ahead;
    for (const auto& [at, value] : group.offsets)
      if (const auto end = ends.at(at); end && value.offset > *end)
        ahead.push_back(fmt::format("offset {} of {}-{}, which ends at {}", value.offset.value(),
                                    at.topic, at.partition.value(), end->value()));
    if (!ahead.empty())
      out.push_back(
          fmt::format("warning: group '{}' has committed {}; if the log was restored, reset the "
                      "group, or it may skip new records",
                      name, fmt::join(ahead, ", and ")));
  }
  return out;
}

}  // namespace spool
