#include "log/inventory.h"

#include <sstream>

#include <fmt/format.h>

#include "io/atomic_file.h"
#include "log/deletion/remove_segments.h"
#include "log/segment.h"

namespace spool {

namespace {

constexpr std::string_view kInventoryHeader = "spool segments 1\n";
constexpr std::size_t kInventoryBytesMax = std::size_t{64} << 20;

std::optional<Inventory> read_inventory(const LogEnv& env, const PartitionPlace& place) {
  const std::string path = join_path(place.dir, kInventoryFile);
  const auto text = read_file(env.fs, path, kInventoryBytesMax);
  if (!text) return std::nullopt;
  const auto body = version_1_body(*text, "segments", path);
  if (!body) return std::nullopt;
  std::istringstream lines{std::string(*body)};
  Inventory out;
  for (std::int64_t base = 0, bytes = 0; lines >> base >> bytes;)
    out.emplace(Offset(base), bytes);
  return out;
}

/// No inventory is better than an outdated one, so a failed write removes the file.
Result<void> write_inventory(const LogEnv& env, const PartitionPlace& place,
                             const Inventory& inventory, Durability durability) {
  std::string text(kInventoryHeader);
  for (const auto& [base, bytes] : inventory)
    text += fmt::format("{} {}\n", base.value(), bytes);
  const std::string path = join_path(place.dir, kInventoryFile);
  if (replace_file(env.fs, path, with_checksum(std::move(text)), env.file_mode, durability))
    return {};
  TRY(unlink_if_there(env.fs, path));
  return env.fs.sync_dir(place.dir);
}

}  // namespace

Result<void> keep_inventory(const LogEnv& env, const PartitionPlace& place) {
  if (!env.fs.stat(place.dir)) return {};
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_append(place.topic, place.partition));
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  const auto known = read_inventory(env, place);
  Inventory inventory = known.value_or(Inventory());
  if (!files.segments.empty())
    inventory.erase(inventory.begin(), inventory.lower_bound(files.segments.front()));
  for (std::size_t i = 0; i + 1 < files.segments.size(); ++i) {
    if (inventory.contains(files.segments[i])) continue;
    TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, files.segments[i]));
    inventory.emplace(files.segments[i], log.size);
  }
  if (inventory == known) return {};
  return write_inventory(env, place, inventory,
                         inventory.empty() ? Durability::kNone : Durability::kNamed);
}

Result<void> edit_inventory(const LogEnv& env, const PartitionPlace& place, Offset from, Offset to,
                            const Inventory& entries) {
  auto inventory = read_inventory(env, place);
  if (!inventory) return {};
  const auto first = inventory->lower_bound(from);
  const auto last = inventory->lower_bound(to);
  inventory->erase(first, last);
  inventory->insert(entries.begin(), entries.end());
  return write_inventory(env, place, *inventory, Durability::kNamed);
}

Result<void> check_inventory(const LogEnv& env, const PartitionPlace& place, Offset from,
                             Offset to) {
  const Inventory inventory = read_inventory(env, place).value_or(Inventory());
  for (auto at = inventory.lower_bound(from); at != inventory.lower_bound(to); ++at) {
    const auto log = stat_segment_log(env.fs, place.dir, at->first);
    if (!log && log.error().code != Errc::kNotFound) return fail(log.error());
    // Nothing has the size that a repair lists for what it has yet to fetch.
    if (log && (log->size == at->second || (at->second == 1 && log->size > 1))) continue;
    return fail(Errc::kCorrupt,
                fmt::format("'{}' is {}", segment_path(place.dir, at->first, kLogSuffix),
                            !log                     ? "missing"
                            : log->size < at->second ? "truncated"
                                                     : "a copy from before a compaction"));
  }
  return {};
}

}  // namespace spool
