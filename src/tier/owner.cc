#include "tier/owner.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <sys/stat.h>
#include <thread>

#include <fmt/format.h>

#include "log/cluster_member.h"
#include "store/new_directory.h"
#include "tier/deleted_topics.h"
#include "tier/identity.h"
#include "tier/layout.h"

namespace spool::tier {

/// The birth time is preferred to the device number, which can change when a disk is attached.
Result<std::string> directory_identity(const LogEnv& env) {
  struct statx st{};
  if (::statx(AT_FDCWD, env.root.c_str(), 0, STATX_INO | STATX_BTIME, &st) != 0)
    return fail(system_error(errno, fmt::format("cannot stat '{}'", env.root)));
  if ((st.stx_mask & STATX_BTIME) != 0 && st.stx_btime.tv_sec != 0)
    return fmt::format("{} {}.{:09}", st.stx_ino, st.stx_btime.tv_sec, st.stx_btime.tv_nsec);
  return fmt::format("{} {}:{}", st.stx_ino, st.stx_dev_major, st.stx_dev_minor);
}

Result<TierFile> claim_store(const LogEnv& env) {
  TRY_ASSIGN(TierFile file, require_tier_file(env));
  TRY_ASSIGN(const std::string identity, directory_identity(env));
  if (file.identity == identity) return file;
  if (is_cluster_node(env))
    return fail(Errc::kConflict, "this node is a copy, and the cluster has no new owner ID yet");
  return change_owner(env, "is a copy");
}

Result<TierFile> change_owner(const LogEnv& env, std::string_view why) {
  TRY_ASSIGN(const TierFile before, require_tier_file(env));
  TRY_ASSIGN(const std::string identity, directory_identity(env));
  TRY_ASSIGN(TierFile after, update_tier_file(env, [&](TierFile& file) {
               if (file.owner == before.owner)
                 file = {file.url, Uuid::random().text(), identity, {}, file.store_id};
             }));
  env.reporter.event(fmt::format("'{}' {}: it now offloads to '{}/{}', and only reads '{}/{}'",
                                 env.root, why, after.url, after.owner, before.url, before.owner));
  return after;
}

Result<std::string> prepare_store(const LogEnv& env, const std::string& url,
                                  const std::vector<RemoteLogPtr>& manifests) {
  TRY_ASSIGN(const auto store, open_object_store(url));
  const auto marker = read_store_id(env, *store);
  // A directory without the marker cannot be read, so the write is what reports a real problem.
  if (!marker && (!url.starts_with("file:") || marker.error().sys_errno != 0))
    return fail(marker.error());
  const TierFile file = read_tier_file(env).value_or(std::nullopt).value_or(TierFile());
  const bool current = file.url == url && check_store(env, file, *store);
  std::array<std::byte, 1> byte{};
  for (const RemoteLogPtr& log : manifests) {
    if (current || !log || log->segments.empty()) continue;
    const std::string key = log->segments.back().key(kLogSuffix);
    const auto read = store->read(key, 0, byte, stop_of(env));
    if (read) continue;
    const Errc code = read.error().code;
    return fail(
        code == Errc::kNotFound ? Errc::kConflict : code,
        fmt::format("the remote storage must have the segments that are already offloaded; copy "
                    "them there first{}: {}",
                    url.starts_with("file:")
                        ? ""
                        : ", or check that AWS_ENDPOINT_URL and AWS_PROFILE should select " +
                              store->endpoint(),
                    read.error().message()));
  }
  // A missing parent may be an unmounted file system, which the write reports.
  if (const auto path = store_directory(url); path && env.fs.stat(parent_path(*path)))
    TRY(make_dirs_for_copy(env.fs, *path, {}, env.root));
  if (marker.value_or(std::nullopt).value_or("").empty()) TRY(write_store_id(env, *store));
  const std::string probe = "spool.probe-" + Uuid::random().text();
  TRY(write_text(env, *store, probe, "\n"));
  TRY(store->remove({probe}, stop_of(env)));
  TRY(store->list(probe, [](const ObjectStore::Object&) { return Result<void>(); }, stop_of(env)));
  // Another directory may have assigned an ID at the same time.
  TRY_ASSIGN(const auto id, read_store_id(env, *store));
  return id.value_or("");
}

Result<void> set_store(Store& store, const std::string& url, bool take_over) {
  const LogEnv& env = store.env();
  TRY(env.locks.begin());  // fails if a broker has the directory
  TRY(read_tier_file(env));
  if (take_over) TRY(require_tier_file(env));
  std::vector<RemoteLogPtr> manifests;
  TRY_ASSIGN(const auto topics, store.list_topics());
  for (const TopicInfo& topic : topics)
    for (const PartitionId p : topic.partitions) {
      const PartitionPlace place = store.place(topic, p);
      if (!env.fs.stat(join_path(place.dir, kRemoteLogFile))) continue;
      const RemoteLogPtr log = read_remote_log(env, place).value_or(nullptr);
      const auto view = view_partition(env, place, log);
      if (log && (!view || log->end() > view->log_start)) manifests.push_back(log);
    }
  TRY_ASSIGN(const std::string store_id, prepare_store(env, url, manifests));
  TRY_ASSIGN(const std::string identity, directory_identity(env));
  TRY(update_tier_file(env, [&](TierFile& file) {
    if (file.owner.empty() || take_over) file.identity = identity;
    if (file.owner.empty()) file.owner = Uuid::random().text();
    file.url = url;
    file.store_id = store_id;
  }));
  return {};
}

/// Polls, because a broker's threads must notice env.stop without a signal.
Result<DirLocks::ByteLock> lock_objects(const LogEnv& env, std::string_view topic) {
  for (;;) {
    TRY_ASSIGN(auto lock, env.locks.try_byte(fmt::format("offload {}", topic)));
    if (lock) return *std::move(lock);
    TRY(env.go_on());
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

Result<void> purge_deleted(const LogEnv& env) {
  TRY_ASSIGN(const auto listed, read_tier_file(env));
  if (!listed || listed->deleted.empty()) return {};
  TRY_ASSIGN(const TierFile file, claim_store(env));
  std::vector<std::string> gone = file.deleted;
  {
    // A topic is listed before it leaves the catalogue, and its deletion may have failed.
    TRY_ASSIGN(const auto operation, env.locks.begin());
    TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
    TRY_ASSIGN(const Catalogue catalogue, read_catalogue(env.fs, env.root));
    for (const CatalogueEntry& topic : catalogue.topics)
      std::erase(gone, topic_path(topic.name, topic.id));
  }
  for (const std::string& topic : gone) {
    TRY(mark_deleted(env, file, topic));
    TRY(update_tier_file(env, [&](TierFile& now) { std::erase(now.deleted, topic); }));
  }
  return {};
}

}  // namespace spool::tier
