#include "tier/deleted_topics.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "log/cluster_member.h"
#include "tier/identity.h"
#include "tier/layout.h"
#include "tier/owner.h"

namespace spool::tier {
namespace {

constexpr std::string_view kDeletedFolder = "spool.deleted/";
constexpr std::int64_t kDeletedKeptMs = std::int64_t{7} * 24 * 3'600'000;

Result<bool> has_any_object(const LogEnv& env, ObjectStore& store, const std::string& prefix) {
  bool found = false;
  const auto visit = [&found](const ObjectStore::Object&) {
    found = true;
    return Result<void>();
  };
  TRY(store.list(prefix, visit, stop_of(env)));
  return found;
}

Result<void> try_remove_expired(const LogEnv& env, const TierFile& file, ObjectStore& store) {
  TRY_ASSIGN(const auto all, list_deleted(store, stop_of(env)));
  if (all.empty()) return {};
  // Read after the listing, because a topic leaves the catalogue before it is marked.
  TRY_ASSIGN(const Catalogue catalogue, read_catalogue(env.fs, env.root));
  for (const DeletedTopic& topic : all) {
    const auto is_same = [&](const CatalogueEntry& entry) {
      return topic.prefix.ends_with('/' + topic_path(entry.name, entry.id) + '/');
    };
    const bool is_due = env.clock.now() - topic.deleted >= kDeletedKeptMs;
    if (std::ranges::any_of(catalogue.topics, is_same)) {
      // The topic is back without a cancellation, unless this node has yet to learn of its
      // deletion.
      if (topic.prefix.starts_with(file.owner + '/') && (is_due || !is_cluster_node(env)))
        TRY(store.remove(topic.marker, stop_of(env)));
    } else if (is_due) {
      TRY(remove_objects(env, store, topic.prefix, [](const ParsedKey&) { return true; }));
      TRY(store.remove(topic.marker, stop_of(env)));
    }
  }
  return {};
}

}  // namespace

Result<std::vector<DeletedTopic>> list_deleted(ObjectStore& store,
                                               const ObjectStore::Cancelled& stop) {
  std::vector<DeletedTopic> out;
  const auto visit = [&](const ObjectStore::Object& object) -> Result<void> {
    const std::string path = object.key.substr(kDeletedFolder.size());
    std::string_view rest = path;
    std::int64_t time = 0;
    if (Uuid::parse(take_field(rest, '/')) && check_topic_name(take_field(rest, '/')) &&
        Uuid::parse(take_field(rest, '/')) && number(rest, time))
      out.push_back({object, parent_path(path) + '/', TimestampMs(time)});
    return {};
  };
  TRY(store.list(std::string(kDeletedFolder), visit, stop));
  return out;
}

Result<void> mark_deleted(const LogEnv& env, const TierFile& file, std::string_view topic) {
  TRY_ASSIGN(const auto lock, lock_objects(env, topic));
  TRY_ASSIGN(const auto store, open_object_store(file.url));
  const std::string key =
      fmt::format("{}{}/{}/{}", kDeletedFolder, file.owner, topic, env.clock.now().value());
  const std::string prefix = fmt::format("{}/{}/", file.owner, topic);
  const auto done = [&]() -> Result<void> {
    TRY(check_store(env, file, *store));
    TRY_ASSIGN(const bool has_objects, has_any_object(env, *store, prefix));
    if (has_objects) return write_text(env, *store, key, "\n");
    // Only unfinished uploads can be left, which no backup needs.
    return remove_objects(env, *store, prefix, [](const ParsedKey&) { return true; });
  }();
  if (!done)
    return fail(done.error().at(fmt::format(
        "topic '{}' is deleted, but its objects remain until a week after the next offload",
        topic.substr(0, topic.find('/')))));
  remove_expired_topics(env, file, *store);
  return {};
}

void remove_expired_topics(const LogEnv& env, const TierFile& file, ObjectStore& store) {
  const auto done = try_remove_expired(env, file, store);
  if (!done && done.error().code != Errc::kCancelled)
    env.reporter.report(Level::kEvent,
                        done.error().at("cannot remove the objects of deleted topics"));
}

Result<void> cancel_deletion(const LogEnv& env, ObjectStore& store,
                             const std::vector<RemoteLogPtr>& manifests) {
  TRY_ASSIGN(const auto all, list_deleted(store, stop_of(env)));
  for (const DeletedTopic& topic : all) {
    const auto needs_it = [&](const RemoteLogPtr& log) {
      return std::ranges::any_of(log->segments, [&](const RemoteSegment& segment) {
        return segment.folder.starts_with(topic.prefix);
      });
    };
    if (std::ranges::any_of(manifests, needs_it)) TRY(store.remove(topic.marker, stop_of(env)));
  }
  return {};
}

}  // namespace spool::tier
