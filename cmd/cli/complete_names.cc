#include "cli/complete_names.h"

#include <memory>

#include "cli/cluster.h"
#include "cli/complete_cluster.h"
#include "cli/context.h"
#include "groups/group_view.h"

namespace spool {

namespace {

/// Where to look: in one of them, or in neither.
struct Found {
  std::optional<Args> cluster;
  std::unique_ptr<Store> store;
};

Found find(const NamePlace& place) {
  std::vector<std::string> args = place.cluster;
  args.push_back("--quiet");
  if (place.dir) args.push_back("--dir=" + *place.dir);
  const auto parsed = parse_options(CommandDef{}, args);
  if (!parsed) return {};
  const auto remote = asks_for_cluster("", *parsed);
  if (!remote) return {};
  if (*remote) return {*parsed, nullptr};
  const auto common = read_common(*parsed);
  if (!common) return {};
  auto store = Store::open(store_options(*common), common->dir);
  return {std::nullopt, store ? std::move(*store) : nullptr};
}

}  // namespace

std::vector<std::string> StoredNames::topics(const NamePlace& place) {
  std::vector<std::string> out;
  const Found found = find(place);
  if (found.cluster) return cluster_topics(*found.cluster);
  if (found.store == nullptr) return out;
  auto topics = found.store->list_topics();
  if (!topics) return out;
  for (TopicInfo& t : *topics)
    out.push_back(std::move(t.name));
  return out;
}

std::vector<std::int32_t> StoredNames::partitions(const NamePlace& place,
                                                  const std::string& topic) {
  std::vector<std::int32_t> out;
  const Found found = find(place);
  if (found.cluster) return cluster_partitions(*found.cluster, topic);
  if (found.store == nullptr) return out;
  const auto info = found.store->find_topic(topic);
  if (!info) return out;
  for (const PartitionId p : info->partitions)
    out.push_back(p.value());
  return out;
}

std::vector<std::string> StoredNames::groups(const NamePlace& place) {
  std::vector<std::string> out;
  const Found found = find(place);
  if (found.cluster) return cluster_groups(*found.cluster);
  if (found.store == nullptr) return out;
  OffsetStore offsets(*found.store);
  const auto groups = view_groups(*found.store, offsets);
  if (!groups) return out;
  for (const auto& [name, group] : *groups)
    out.push_back(name);
  return out;
}

}  // namespace spool
