#include "log/segment_times.h"

#include <algorithm>
#include <array>

#include "base/crc32c.h"
#include "io/atomic_file.h"
#include "log/segment.h"

namespace spool {
namespace {

constexpr std::size_t kTimesEntryBytes = 28;
constexpr std::size_t kTimesCrcAt = 24;
/// Entries of deleted segments are dropped whenever the count is a multiple of this.
constexpr std::int64_t kTimesPruneEvery = 256;

Offset offset_field(const std::string& text, std::size_t at) {
  return Offset(load_be<std::int64_t>(as_bytes(text).data() + at));
}

Result<void> prune_times(const LogEnv& env, const PartitionPlace& place, const std::string& path) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  TRY_ASSIGN(const std::string text, read_file(env.fs, path));
  std::string kept;
  for (std::size_t at = 0; at + kTimesEntryBytes <= text.size(); at += kTimesEntryBytes)
    if (std::ranges::binary_search(files.segments, offset_field(text, at)))
      kept.append(text, at, kTimesEntryBytes);
  return replace_file(env.fs, path, kept, env.file_mode, Durability::kNone);
}

}  // namespace

void note_segment_time(const LogEnv& env, const PartitionPlace& place, Offset base, Offset next,
                       TimestampMs newest) {
  if (!place.ours) return;
  std::array<std::byte, kTimesEntryBytes> raw{};
  store_be(raw.data(), base.value());
  store_be(raw.data() + 8, next.value());
  store_be(raw.data() + 16, newest.value());
  store_be(raw.data() + kTimesCrcAt, crc32c(Bytes(raw).first(kTimesCrcAt)));
  const std::string path = join_path(place.dir, kTimesFile);
  const auto file = env.fs.open(path, OpenMode::kCreate, env.file_mode);
  const auto st = file ? (*file)->stat() : fail(file.error());
  if (!st) return;
  const std::int64_t count = st->size / std::ssize(raw);
  if ((*file)->write_at(raw, count * std::ssize(raw)) && (count + 1) % kTimesPruneEvery == 0)
    (void)prune_times(env, place, path);
}

std::map<Offset, TimestampMs> read_segment_times(const LogEnv& env, const PartitionPlace& place,
                                                 const std::vector<Offset>& segments) {
  std::map<Offset, TimestampMs> out;
  if (!place.ours || segments.size() < 2) return out;
  const std::string text = read_file(env.fs, join_path(place.dir, kTimesFile)).value_or("");
  for (std::size_t at = 0; at + kTimesEntryBytes <= text.size(); at += kTimesEntryBytes) {
    const Bytes entry = as_bytes(text).subspan(at);
    const Offset base = offset_field(text, at);
    const auto next = std::ranges::upper_bound(segments, base);
    if (next != segments.begin() && next != segments.end() && next[-1] == base &&
        *next == offset_field(text, at + 8) &&
        crc32c(entry.first(kTimesCrcAt)) == load_be<std::uint32_t>(entry.data() + kTimesCrcAt))
      out[base] = TimestampMs(load_be<std::int64_t>(entry.data() + 16));
  }
  return out;
}

}  // namespace spool
