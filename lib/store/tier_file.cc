#include "store/tier_file.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/cluster_member.h"
#include "log/remote_log.h"

namespace spool {

namespace {

Result<void> write_tier_file(const LogEnv& env, const TierFile& file) {
  std::string text = fmt::format("spool tier 1\nurl {}\nowner {}\ndirectory {}\n", file.url,
                                 file.owner, file.identity);
  if (!file.store_id.empty()) text += fmt::format("store {}\n", file.store_id);
  for (const std::string& topic : file.deleted)
    text += fmt::format("deleted {}\n", topic);
  return replace_file(env.fs, join_path(env.root, kTierFile), with_checksum(std::move(text)),
                      env.file_mode, Durability::kNamed);
}

}  // namespace

Result<std::optional<TierFile>> read_tier_file(const LogEnv& env) {
  const std::string path = join_path(env.root, kTierFile);
  const auto text = read_file(env.fs, path);
  if (!text && text.error().code == Errc::kNotFound) return std::optional<TierFile>();
  if (!text) return fail(text.error());
  auto body = version_1_body(*text, "tier", path);
  if (!body && body.error().code != Errc::kCorrupt) return fail(body.error());
  TierFile out;
  while (body && !body->empty()) {
    std::string_view line = next_line(*body);
    const std::string_view name = take_field(line);
    if (name == "url") out.url = line;
    if (name == "owner" && Uuid::parse(line)) out.owner = line;
    if (name == "directory") out.identity = line;
    if (name == "store") out.store_id = line;
    if (name == "deleted") out.deleted.emplace_back(line);
  }
  if (!out.url.empty() && !out.owner.empty()) return std::optional(std::move(out));
  return fail(Errc::kCorrupt, fmt::format("'{}' is damaged", path),
              {"delete it and run 'spool topics tier URL'"});
}

Result<TierFile> require_tier_file(const LogEnv& env) {
  TRY_ASSIGN(auto file, read_tier_file(env));
  if (file) return *std::move(file);
  return fail(Errc::kUsage, "tiered storage has no store",
              {"set one with 'spool topics tier URL' on the log directory"});
}

Result<TierFile> update_tier_file(const LogEnv& env, const std::function<void(TierFile&)>& change) {
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
  TRY_ASSIGN(const auto before, read_tier_file(env));
  TierFile after = before.value_or(TierFile());
  change(after);
  if (after != before.value_or(TierFile())) TRY(write_tier_file(env, after));
  return after;
}

Result<void> check_tier_change(const LogEnv& env, const TopicConfig& before,
                               const TopicConfig& after) {
  if (after.remote_storage() && !before.remote_storage()) TRY(require_tier_file(env));
  if (before.remote_storage() && !after.remote_storage() && !after.remote_delete_on_disable())
    return fail(Errc::kUsage,
                "turning off 'remote.storage.enable' deletes the offloaded records: confirm with "
                "'remote.log.delete.on.disable=true', or keep them and only stop uploading with "
                "'remote.log.copy.disable=true'");
  return {};
}

Result<void> note_tiered_deletion(const LogEnv& env, const LeavingTopic& topic) {
  // A cluster keeps the manifests in its metadata until their objects are gone.
  if (!env.fs.stat(join_path(env.root, kTierFile)) || is_cluster_node(env)) return {};
  bool offloaded = false;
  for (std::int32_t p = 0; p < topic.partitions && !offloaded; ++p)
    offloaded = env.fs.stat(fmt::format("{}/{}-{}/{}", env.root, topic.name, p, kRemoteLogFile))
                    .has_value();
  if (!offloaded) return {};
  TRY_ASSIGN(TierFile file, require_tier_file(env));
  const std::string line = fmt::format("{}/{}", topic.name, topic.id.text());
  if (std::ranges::count(file.deleted, line) > 0) return {};
  file.deleted.push_back(line);
  return write_tier_file(env, file);
}

}  // namespace spool
