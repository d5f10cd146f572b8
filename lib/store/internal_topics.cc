#include "store/internal_topics.h"

#include <fmt/format.h>

namespace spool {

namespace {

struct StateTopic {
  std::string_view name;
  std::string_view what;
};

constexpr StateTopic kStateTopics[] = {
    {kMetadataTopic, "the internal metadata log, which only the broker may change"},
    {"__consumer_offsets",
     "internal and stores committed offsets: change those with 'spool reset-offsets' or 'spool "
     "groups'"},
    {"__transaction_state", "the internal transaction log, which only the broker may change"},
    {"__share_group_state", "the internal share group log, which only the broker may change"},
};

}  // namespace

Result<void> check_not_state(std::string_view topic) {
  for (const StateTopic& t : kStateTopics)
    if (t.name == topic)
      return fail(Errc::kConflict, fmt::format("topic '{}' is {}", t.name, t.what));
  return {};
}

Result<void> check_creatable(std::string_view topic) {
  if (topic != kMetadataTopic) return {};
  return fail(Errc::kConflict,
              fmt::format("'{}' is reserved for the cluster metadata log", kMetadataTopic),
              {"choose another topic name"});
}

}  // namespace spool
