#include "log/swap.h"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "log/batch_reader.h"
#include "log/deletion/remove_segments.h"
#include "log/repair_hint.h"
#include "log/segment.h"
#include "log/walk.h"

namespace spool {

namespace {

constexpr std::string_view kCleaned = ".cleaned";
constexpr std::string_view kDeleted = ".deleted";
constexpr std::size_t kSwapChunk = std::size_t{1} << 18;
constexpr std::array kIndexSuffixes{kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix};

/// The offset that a file name begins with.
std::optional<Offset> leading_offset(const std::string& name) {
  constexpr std::size_t kDigits = 20;
  return segment_base(std::string_view(name).substr(0, kDigits), "");
}

Result<Offset> end_of_swap(const LogEnv& env, const PartitionPlace& place, const std::string& path,
                           Offset base) {
  TRY_ASSIGN(std::shared_ptr<File> file, env.fs.open(path, OpenMode::kRead, 0));
  BatchReader reader(std::move(file), 0, kSwapChunk);
  TRY_ASSIGN(const WalkEnd end, walk_segment(reader, base, base, {}, {}, {}));
  if (end.bytes_left)
    return fail(Errc::kCorrupt,
                fmt::format("'{}' is damaged at byte {}: this compaction output cannot replace the "
                            "original segments",
                            path, end.size),
                {repair_hint(place)});
  return end.next_offset;
}

Result<void> unlink_all(const LogEnv& env, const PartitionPlace& place,
                        const std::vector<std::string>& names) {
  for (const std::string& name : names)
    TRY(env.fs.unlink(join_path(place.dir, name)));
  if (names.empty()) return {};
  return env.fs.sync_dir(place.dir);
}

/// Step 1; leaves the names that stay in `names`.
Result<void> drop_unfinished(const LogEnv& env, const PartitionPlace& place,
                             std::vector<std::string>& names) {
  std::optional<Offset> cleaned;
  for (const std::string& name : names)
    if (const auto base = leading_offset(name); base && name.ends_with(kCleaned))
      cleaned = cleaned ? std::min(*cleaned, *base) : *base;
  const auto stays = [&](const std::string& name) {
    const auto base = leading_offset(name);
    if (!base) return true;
    if (name.ends_with(kCleaned) || name.ends_with(kDeleted)) return false;
    return !(name.ends_with(kSwap) && cleaned && *base >= *cleaned);
  };
  const auto end = std::stable_partition(names.begin(), names.end(), stays);
  TRY(unlink_all(env, place, {end, names.end()}));
  names.erase(end, names.end());
  return {};
}

/// What was made from the segments `replaced` takes their place: the segments of `swaps`.
Result<void> take_place(const LogEnv& env, const PartitionPlace& place,
                        const std::set<Offset>& replaced, const std::set<Offset>& swaps,
                        const std::vector<std::string>& names) {
  // From the first one on, as brokers do: readers turn to the .log.swap when its own is gone.
  for (const Offset base : replaced)
    TRY(unlink_if_there(env.fs, segment_path(place.dir, base, kLogSuffix)));
  for (const Offset base : replaced) {
    if (!swaps.contains(base))
      TRY(unlink_if_there(env.fs, segment_path(place.dir, base, kSnapshotSuffix)));
    for (const char* suffix : kIndexSuffixes) {
      // Under the name of a result there is the old one, which the rename replaces, or already the
      // new one. Ours have no .txnindex: what they keep of an aborted transaction is its end.
      if (swaps.contains(base) && (suffix != kTxnIndexSuffix || !place.ours)) continue;
      TRY(unlink_if_there(env.fs, segment_path(place.dir, base, suffix)));
    }
  }
  std::vector<std::string> rename;
  for (const std::string& name : names)
    if (leading_offset(name) && name.ends_with(kSwap)) rename.push_back(name);
  // Indexes before the .log that they speak of.
  std::stable_partition(rename.begin(), rename.end(), [](const std::string& name) {
    return !segment_base(name, kLogSwapSuffix).has_value();
  });
  for (const std::string& name : rename) {
    const std::string path = join_path(place.dir, name);
    TRY(env.fs.rename(path, path.substr(0, path.size() - kSwap.size())));
  }
  if (rename.empty() && replaced.empty()) return {};
  return env.fs.sync_dir(place.dir);
}

/// Drops what a swap of ours that had not begun has left; leaves the other names in `names`.
Result<void> drop_unbegun(const LogEnv& env, const PartitionPlace& place,
                          std::vector<std::string>& names) {
  const auto has = [&](Offset base, std::string_view suffix) {
    return std::any_of(names.begin(), names.end(),
                       [&](const std::string& name) { return segment_base(name, suffix) == base; });
  };
  const auto stays = [&](const std::string& name) {
    const auto base = leading_offset(name);
    return !base || !name.ends_with(kSwap) || has(*base, kLogSwapSuffix) ||
           !has(*base, ".log.cleaned");
  };
  std::vector<std::string> keep;
  std::vector<std::string> drop;
  for (const std::string& name : names)
    (stays(name) ? keep : drop).push_back(name);
  TRY(unlink_all(env, place, drop));
  names = std::move(keep);
  return {};
}

/// Step 2.
Result<void> complete(const LogEnv& env, const PartitionPlace& place,
                      const std::vector<std::string>& names) {
  std::set<Offset> swaps;
  std::optional<Offset> end;
  for (const std::string& name : names) {
    const auto base = segment_base(name, kLogSwapSuffix);
    if (!base) continue;
    TRY_ASSIGN(const Offset next, end_of_swap(env, place, join_path(place.dir, name), *base));
    end = end ? std::max(*end, next) : next;
    swaps.insert(*base);
  }
  std::set<Offset> replaced;
  for (const std::string& name : names)
    for (const char* suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix}) {
      const auto base = segment_base(name, suffix);
      if (!base || swaps.empty() || *base < *swaps.begin()) continue;
      // An empty result stands for the segment of its name.
      if (*base < *end || swaps.contains(*base)) replaced.insert(*base);
    }
  return take_place(env, place, replaced, swaps, names);
}

/// Step 3.
Result<void> drop_orphans(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const auto entries, env.fs.list(place.dir));
  std::set<Offset> logs;
  for (const DirEntry& e : entries)
    if (const auto base = segment_base(e.name, kLogSuffix)) logs.insert(*base);
  std::vector<std::string> orphans;
  for (const DirEntry& e : entries)
    for (const char* suffix : kIndexSuffixes)
      if (const auto base = segment_base(e.name, suffix); base && !logs.contains(*base))
        orphans.push_back(e.name);
  return unlink_all(env, place, orphans);
}

}  // namespace

Result<void> finish_swaps(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const auto entries, env.fs.list(place.dir));
  std::vector<std::string> names;
  for (const DirEntry& e : entries)
    if (!e.is_dir) names.push_back(e.name);
  if (place.ours) {
    TRY(drop_unbegun(env, place, names));
  } else {
    TRY(drop_unfinished(env, place, names));
  }
  TRY(complete(env, place, names));
  if (!place.ours) TRY(drop_orphans(env, place));
  return {};
}

Result<void> swap_in_cleaned(const LogEnv& env, const PartitionPlace& place,
                             std::span<const Offset> replaced) {
  std::vector<std::string> names;
  for (const char* suffix : {kIndexSuffix, kTimeIndexSuffix, kLogSuffix}) {
    const std::string path = segment_path(place.dir, replaced.front(), suffix);
    TRY(env.fs.rename(path + std::string(kCleaned), path + std::string(kSwap)));
    names.push_back(path.substr(place.dir.size() + 1) + std::string(kSwap));
  }
  TRY(env.fs.sync_dir(place.dir));
  if (!place.ours)  // see there
    TRY(unlink_if_there(env.fs, segment_path(place.dir, replaced.front(), kTxnIndexSuffix)));
  return take_place(env, place, {replaced.begin(), replaced.end()}, {replaced.front()}, names);
}

}  // namespace spool
