#include "log/cap_size.h"

#include <algorithm>
#include <array>
#include <ranges>

#include <fmt/format.h>

#include "log/appender.h"
#include "log/cursor.h"
#include "log/remove_segments.h"
#include "log/tiered_retention.h"

namespace spool {
namespace {

constexpr std::array kPieceSuffixes{kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix, kLogSuffix};
constexpr const char* kPieceEnding = ".piece";

/// Where the oldest segment is to be cut.
struct Cut {
  Offset base;
  std::optional<Offset> end;  ///< the base of the next segment, if there is one
  std::int64_t position = 0;  ///< of the first batch that stays
  Offset first;               ///< of that batch
};

/// nullopt where little would be gained.
Result<std::optional<Cut>> plan_cut(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  if (files.segments.empty()) return std::nullopt;
  const std::int64_t limit = place.config.retention_bytes;
  Cut cut{files.segments.front(), std::nullopt, 0, {}};
  std::int64_t needed = limit;
  for (const Offset base : std::span(files.segments).subspan(1)) {
    TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, base));
    needed -= log.size;
    if (!cut.end) cut.end = base;
  }
  TRY_ASSIGN(const std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, cut.base));
  // Not the file size: after an interrupted cut the next segments repeat the end of this one.
  const std::int64_t size =
      position_for(env.fs, place.dir, cut.base, *log, cut.end.value_or(kAllAgreed));
  TRY_ASSIGN(
      const auto index,
      OffsetIndex::open_read(env.fs, segment_path(place.dir, cut.base, kIndexSuffix), cut.base));
  TRY_ASSIGN(const std::int64_t expired, index.partition_point([&](const OffsetEntry& e) {
    return e.position <= size - std::max<std::int64_t>(needed, 0);
  }));
  if (expired == 0) return std::nullopt;
  TRY_ASSIGN(const OffsetEntry entry, index.at(expired - 1));
  if (entry.position <= std::max(limit / kSizeSlack, 2 * place.config.segment_bytes))
    return std::nullopt;
  BatchReader reader(log, entry.position, kBatchHeaderBytes);
  if (reader.next() != BatchReader::Item::kBatch) return std::nullopt;
  cut.position = entry.position;
  cut.first = reader.view().header.base_offset;
  return cut;
}

/// Copies batches until the piece is full. False if the cursor has no more.
Result<bool> write_piece(const LogEnv& env, const PartitionPlace& place, Cursor& cursor, Offset end,
                         std::vector<AbortedEntry> aborted) {
  const Offset base = cursor.batch().header.base_offset;
  const auto path = [&](const char* suffix) {
    return segment_path(place.dir, base, suffix) + kPieceEnding;
  };
  TRY_ASSIGN(const auto log, env.fs.open(path(kLogSuffix), OpenMode::kReplace, env.file_mode));
  TRY_ASSIGN(SegmentIndexes indexes,
             SegmentIndexes::open(env.fs, place.dir, base, *log, 0,
                                  place.config.index_interval_bytes, env.file_mode, kPieceEnding));
  bool more = true;
  Offset next = base;
  for (std::int64_t size = 0; more && size < place.config.segment_bytes;) {
    TRY(env.go_on());
    const BatchHeader header = cursor.batch().header;
    TRY(log->write_at(cursor.batch().bytes, size));
    TRY(indexes.note(*log, size, header));
    size += header.size();
    next = header.next_offset();
    TRY_ASSIGN(const Cursor::Step step, next < end ? cursor.next() : Cursor::Step::kEnd);
    more = step == Cursor::Step::kBatch && cursor.batch().header.base_offset < end;
  }
  TRY(indexes.close_segment(*log));
  TRY(indexes.sync());
  TRY(log->sync());
  std::erase_if(aborted, [&](const AbortedEntry& e) { return e.last < base || e.last >= next; });
  if (!aborted.empty())
    TRY(replace_file(env.fs, path(kTxnIndexSuffix), encode_aborted(aborted), env.file_mode,
                     Durability::kSynced));
  return more;
}

Result<void> remove_pieces(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const auto entries, env.fs.list(place.dir));
  for (const DirEntry& e : entries)
    if (e.name.ends_with(kPieceEnding)) TRY(unlink_if_there(env.fs, join_path(place.dir, e.name)));
  return {};
}

/// Fails unless all that is to stay can be read.
Result<void> check_what_stays(const LogEnv& env, const PartitionPlace& place, const Cut& cut) {
  Cursor cursor(env, place, cut.first);
  while (cursor.next_offset() < cut.end.value_or(kAllAgreed)) {
    TRY(env.go_on());
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd) break;
  }
  if (!cursor.ended_unrecovered()) return {};
  return fail(Errc::kCorrupt, unrecovered_end(place, cursor.next_offset()));
}

Result<void> apply_cut(const LogEnv& env, const PartitionPlace& place, const Cut& cut) {
  const std::string txn_index = segment_path(place.dir, cut.base, kTxnIndexSuffix);
  const auto text = read_file(env.fs, txn_index);
  if (!text && text.error().code != Errc::kNotFound) return fail(text.error());
  TRY_ASSIGN(const auto aborted, decode_aborted(text.value_or(""), txn_index));
  Cursor cursor(env, place, cut.first);
  TRY_ASSIGN(const Cursor::Step step, cursor.next());
  std::vector<Offset> pieces;
  for (bool more = step == Cursor::Step::kBatch && cut.first < *cut.end; more;) {
    if (cursor.batch().header.base_offset >= *cut.end) break;  // retention was faster
    pieces.push_back(cursor.batch().header.base_offset);
    TRY_ASSIGN(more, write_piece(env, place, cursor, *cut.end, aborted));
  }
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  if (!stat_segment_log(env.fs, place.dir, cut.base)) return {};
  // The newest first, so that a crash leaves no gap; the old segment then repeats the new ones.
  for (const Offset base : std::views::reverse(pieces)) {
    for (const char* suffix : kPieceSuffixes) {
      const std::string path = segment_path(place.dir, base, suffix);
      if (suffix != kTxnIndexSuffix || env.fs.stat(path + kPieceEnding))
        TRY(env.fs.rename(path + kPieceEnding, path));
    }
    TRY(env.fs.sync_dir(place.dir));
  }
  TRY(remove_segments(env, place, {&cut.base, 1}));
  return cut_epochs(env, place, cut.first);
}

Result<void> cut_oldest(const LogEnv& env, const PartitionPlace& place, Cut cut) {
  if (!cut.end) {
    TRY(Appender(env, place).end_segment());
    TRY_ASSIGN(const auto closed, plan_cut(env, place));
    if (!closed || !closed->end) return {};
    cut = *closed;
  }
  const auto done = apply_cut(env, place, cut);
  TRY(remove_pieces(env, place));
  return done;
}

}  // namespace

Result<Expired> cap_size(const LogEnv& env, const PartitionPlace& place) {
  if (!place.ours || place.config.retention_bytes < 0 || !env.fs.stat(place.dir)) return Expired{};
  TRY_ASSIGN(const bool tiered, has_remote_tier(env, place));
  if (tiered || place.config.tier.enabled) return Expired{};
  // Planned again under the lock, which a long compaction may hold.
  if (const auto cut = plan_cut(env, place); !cut || !*cut) return Expired{};
  TRY_ASSIGN(const auto lock,
             env.locks.lock_byte(DirLocks::compact_name(place.topic, place.partition.value())));
  TRY(remove_pieces(env, place));
  TRY_ASSIGN(const auto cut, plan_cut(env, place));
  if (!cut) return Expired{};
  TRY(check_what_stays(env, place, *cut));
  auto done = cut_oldest(env, place, *cut);
  if (!done && done.error().code == Errc::kNoSpace) {
    const auto log =
        env.fs.open(segment_path(place.dir, cut->base, kLogSuffix), OpenMode::kReadWrite, 0);
    const auto stays = log ? (*log)->stat().value_or(FileStat()).size - cut->position : 0;
    if (log && stays + stays / kSizeSlack < cut->position && (*log)->release_front(cut->position))
      done = cut_oldest(env, place, *cut);
  }
  if (done) return Expired{1, cut->position};
  if (done.error().code == Errc::kNoSpace)
    done.error().context = fmt::format(
        "{}: no room to copy the records that stay; set retention.bytes below half of the present "
        "size: {}",
        place.name(), done.error().context);
  return fail(done.error());
}

}  // namespace spool
