#include "tier/identity.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "tier/layout.h"
#include "tier/owner.h"

namespace spool::tier {

namespace {

constexpr std::string_view kStoreMarkerHead = "spool store 1\nid ";
constexpr std::size_t kStoreIdBytes = 22;
/// How many of the most recently changed partitions are compared with the store.
constexpr int kRecentPartitions = 3;

/// Whether the store has ever had the upload that `key` belongs to. One lost object does not make
/// it another store. Only lists, so that an object which cannot be read counts too.
Result<bool> knows_upload(const LogEnv& env, ObjectStore& store, const ParsedKey& key) {
  const std::string folder(key.folder);
  TRY_ASSIGN(const auto newest, newest_manifest(env, store, parent_path(folder) + '/'));
  bool known = newest && parse_key(newest->key)->revision >= key.revision;
  const auto found = [&known](const ObjectStore::Object&) {
    known = true;
    return Result<void>();
  };
  if (!known) TRY(store.list(folder + '/', found, stop_of(env)));
  return known;
}

/// The partition's newest remote segment, unless it may be gone for a good reason: because it was
/// trimmed, or because another owner can delete it.
const RemoteSegment* newest_own_upload(const TierFile& file, const PartitionView& view) {
  if (!view.remote || view.remote->segments.empty()) return nullptr;
  const RemoteSegment& segment = view.remote->segments.back();
  const bool own = segment.folder.starts_with(file.owner + '/');
  return own && segment.end > view.log_start && segment.bytes() > 0 ? &segment : nullptr;
}

Result<void> check_upload(const LogEnv& env, const TierFile& file, ObjectStore& store,
                          const std::string& key) {
  const auto parsed = parse_key(key);
  if (!parsed || parsed->owner != file.owner) return {};
  TRY_ASSIGN(const bool known, knows_upload(env, store, *parsed));
  if (known) return {};
  return wrong_store(file, store,
                     fmt::format("lacks segments that {}-{} has offloaded, so it is another store "
                                 "or a stale copy",
                                 parsed->topic, parsed->partition.value()));
}

Result<void> check_recent_uploads(const LogEnv& env, const TierFile& file, ObjectStore& store,
                                  const RemoteSegment* checked) {
  TRY_ASSIGN(const Catalogue catalogue, read_catalogue(env.fs, env.root));
  std::vector<std::pair<TimestampMs, PartitionPlace>> changed;
  for (const CatalogueEntry& topic : catalogue.topics)
    for (std::int32_t p = 0; p < topic.partitions; ++p) {
      PartitionPlace place;
      place.dir = fmt::format("{}/{}-{}", env.root, topic.name, p);
      place.topic = topic.name;
      place.partition = PartitionId(p);
      place.config.tier.enabled = true;
      if (const auto st = env.fs.stat(join_path(place.dir, kRemoteLogFile)))
        changed.emplace_back(st->modified, std::move(place));
    }
  std::ranges::sort(changed, std::greater<>(), [](const auto& entry) { return entry.first; });
  int left = kRecentPartitions;
  for (const auto& [time, place] : changed) {
    // Damage in one partition must not stop the others.
    const PartitionView view = view_partition(env, place).value_or(PartitionView());
    const RemoteSegment* const segment = newest_own_upload(file, view);
    if (segment == nullptr) continue;
    if (checked == nullptr || checked->folder != segment->folder) {
      auto has = check_upload(env, file, store, segment->key(kLogSuffix));
      // The topic may have been deleted meanwhile.
      if (!has && env.fs.stat(join_path(place.dir, kRemoteLogFile))) return has;
    }
    if (--left == 0) break;
  }
  return {};
}

}  // namespace

Result<std::optional<std::string>> read_store_id(const LogEnv& env, ObjectStore& store) {
  std::array<std::byte, kStoreMarkerHead.size() + kStoreIdBytes> bytes{};
  const auto read = store.read(kStoreMarker, 0, bytes, stop_of(env));
  if (!read && read.error().code == Errc::kNotFound) return std::optional<std::string>();
  if (!read && read.error().code != Errc::kCorrupt) return fail(read.error());
  const std::string_view id = as_text(bytes).substr(kStoreMarkerHead.size());
  const bool has_id = read && as_text(bytes).starts_with(kStoreMarkerHead) && Uuid::parse(id);
  return std::optional(std::string(has_id ? id : ""));
}

Result<void> write_store_id(const LogEnv& env, ObjectStore& store) {
  return write_text(env, store, kStoreMarker,
                    fmt::format("{}{}\n", kStoreMarkerHead, Uuid::random().text()));
}

Result<void> check_marker(const LogEnv& env, const TierFile& file, ObjectStore& store) {
  TRY_ASSIGN(const auto id, read_store_id(env, store));
  if (!id) return wrong_store(file, store, fmt::format("has no {}", kStoreMarker));
  if (file.store_id.empty() || *id == file.store_id) return {};
  return wrong_store(file, store, fmt::format("has the {} of another store", kStoreMarker));
}

Result<void> check_store(const LogEnv& env, const TierFile& file, ObjectStore& store,
                         const PartitionView& view) {
  TRY(check_marker(env, file, store));
  const RemoteSegment* const segment = newest_own_upload(file, view);
  if (segment != nullptr) TRY(check_upload(env, file, store, segment->key(kLogSuffix)));
  // Looking at all partitions for each one would be quadratic, so it gets a tenth of the time.
  thread_local std::string passed;
  thread_local std::int64_t passed_until_ms = 0;
  const std::string subject = env.root + file.url + store.endpoint();
  const std::int64_t start_ms = steady_ms();
  if (passed == subject && start_ms < passed_until_ms) return {};
  TRY(check_recent_uploads(env, file, store, segment));
  passed = subject;
  passed_until_ms = start_ms + 10 * (steady_ms() - start_ms);
  return {};
}

Result<void> check_store_of(const LogEnv& env, ObjectStore& store, const std::string& key) {
  TRY_ASSIGN(const TierFile file, require_tier_file(env));
  TRY(check_marker(env, file, store));
  // A copy still has the owner ID of the original, which may have deleted the topic.
  TRY_ASSIGN(const std::string identity, directory_identity(env));
  return identity == file.identity ? check_upload(env, file, store, key) : Result<void>();
}

Unexpected wrong_store(const TierFile& file, ObjectStore& store, std::string_view why) {
  const std::string endpoint = store.endpoint();
  return fail(Errc::kUnreachable,
              fmt::format("'{}'{} is not this directory's store: it {}", file.url,
                          endpoint.empty() ? "" : " at " + endpoint, why),
              {fmt::format("{} (see spool-tiering(7))",
                           endpoint.empty()
                               ? "check what is mounted there"
                               : "AWS_ENDPOINT_URL or AWS_PROFILE may point to another server")});
}

}  // namespace spool::tier
