#include "log/cut_segment.h"

#include <algorithm>
#include <array>
#include <ranges>

#include <fmt/format.h>

#include "base/check.h"
#include "log/appender.h"
#include "log/cursor.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/retention_check.h"
#include "log/deletion/tiered_retention.h"

namespace spool {
namespace {

constexpr std::array kPieceSuffixes{kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix, kLogSuffix};
constexpr const char* kPieceEnding = ".piece";
constexpr std::int64_t kCutBytesMin = std::int64_t{64} << 10;
constexpr std::size_t kPieceChunk = std::size_t{1} << 18;

enum class CutMethod : std::uint8_t {
  kCopy,  ///< needs room for all pieces, and disturbs no reader
  kMove,  ///< needs room for one piece: the old segment is truncated after each
};

Result<void> write_piece(const LogEnv& env, const PartitionPlace& place,
                         const std::shared_ptr<File>& source, const SegmentPiece& piece,
                         std::vector<AbortedEntry> aborted) {
  const auto path = [&](const char* suffix) {
    return segment_path(place.dir, piece.base, suffix) + kPieceEnding;
  };
  TRY_ASSIGN(const auto log, env.fs.open(path(kLogSuffix), OpenMode::kReplace, env.file_mode));
  TRY_ASSIGN(SegmentIndexes indexes,
             SegmentIndexes::open(env.fs, place.dir, piece.base, *log, 0,
                                  place.config.index_interval_bytes, env.file_mode, kPieceEnding));
  BatchReader reader(source, piece.position, kPieceChunk);
  Offset next = piece.base;
  for (std::int64_t size = 0; size < piece.bytes;) {
    TRY(env.go_on());
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch)
      return fail(Errc::kCorrupt,
                  fmt::format("'{}' is damaged at byte {}", source->path(), reader.position()));
    const BatchHeader& header = reader.view().header;
    TRY(log->write_at(reader.view().bytes, size));
    TRY(indexes.note(*log, size, header));
    size += header.size();
    next = header.next_offset();
  }
  TRY(indexes.close_segment(*log));
  TRY(indexes.sync());
  TRY(log->sync());
  std::erase_if(aborted,
                [&](const AbortedEntry& e) { return e.last < piece.base || e.last >= next; });
  if (aborted.empty()) return {};
  return replace_file(env.fs, path(kTxnIndexSuffix), encode_aborted(aborted), env.file_mode,
                      Durability::kSynced);
}

Result<void> install_piece(const LogEnv& env, const PartitionPlace& place, Offset base) {
  for (const char* suffix : kPieceSuffixes) {
    const std::string path = segment_path(place.dir, base, suffix);
    if (suffix != kTxnIndexSuffix || env.fs.stat(path + kPieceEnding))
      TRY(env.fs.rename(path + kPieceEnding, path));
  }
  return env.fs.sync_dir(place.dir);
}

Result<void> remove_pieces(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const auto entries, env.fs.list(place.dir));
  for (const DirEntry& e : entries)
    if (e.name.ends_with(kPieceEnding)) TRY(unlink_if_there(env.fs, join_path(place.dir, e.name)));
  return {};
}

/// Rolls the segment if it is the active one, and returns the base of the next.
Result<Offset> close_for_cut(const LogEnv& env, const PartitionPlace& place, Offset base) {
  for (bool rolled = false;; rolled = true) {
    TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
    const auto next = std::ranges::upper_bound(files.segments, base);
    if (next != files.segments.end()) return *next;
    if (rolled) return fail(Errc::kConflict, place.name() + ": the active segment did not roll");
    TRY(Appender(env, without_retention(place)).end_segment());
  }
}

std::int64_t piece_bytes_for(const PartitionPlace& place, const SegmentCut& cut, CutMethod method) {
  const std::int64_t limit = place.config.segment_bytes;
  return method == CutMethod::kCopy ? limit : std::min(limit, cut.position / 3);
}

Result<void> replace_by_pieces(const LogEnv& env, const PartitionPlace& place, SegmentCut cut,
                               CutMethod method) {
  TRY_ASSIGN(cut.end, close_for_cut(env, place, cut.base));
  const std::string path = segment_path(place.dir, cut.base, kLogSuffix);
  TRY_ASSIGN(const std::shared_ptr<File> log, env.fs.open(path, OpenMode::kReadWrite, 0));
  TRY_ASSIGN(const auto pieces, plan_pieces(env, place, cut, piece_bytes_for(place, cut, method)));
  const std::string txn_index = segment_path(place.dir, cut.base, kTxnIndexSuffix);
  const auto text = read_file(env.fs, txn_index);
  if (!text && text.error().code != Errc::kNotFound) return fail(text.error());
  TRY_ASSIGN(const auto aborted, decode_aborted(text.value_or(""), txn_index));
  if (method == CutMethod::kCopy)
    for (const SegmentPiece& piece : pieces)
      TRY(write_piece(env, place, log, piece, aborted));

  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  TRY_ASSIGN(const FileStat named, env.fs.stat(path));
  TRY_ASSIGN(const FileStat opened, log->stat());
  if (!named.same_file(opened))
    return fail(Errc::kConflict, fmt::format("'{}' was replaced meanwhile", path), {"try again"});
  // The newest first, so that a crash leaves no gap; the old segment then repeats the new ones.
  for (const SegmentPiece& piece : std::views::reverse(pieces)) {
    if (method == CutMethod::kMove) TRY(write_piece(env, place, log, piece, aborted));
    TRY(install_piece(env, place, piece.base));
    if (method == CutMethod::kMove) TRY(log->truncate(piece.position));
  }
  TRY(remove_segments(env, place, {&cut.base, 1}));
  return cut_epochs(env, place, cut.first);
}

/// Releases the deleted bytes if they make enough room to move the rest. False if they do not.
Result<bool> release_deleted_bytes(const LogEnv& env, const PartitionPlace& place,
                                   const SegmentCut& cut) {
  constexpr std::int64_t kPartialBlocksBytes = std::int64_t{16} << 10;  // of one segment's files
  constexpr std::int64_t kIndexEntriesBytes = 20;
  TRY_ASSIGN(const auto pieces,
             plan_pieces(env, place, cut, piece_bytes_for(place, cut, CutMethod::kMove)));
  const auto interval =
      std::max<std::int64_t>(place.config.index_interval_bytes, kBatchHeaderBytes);
  std::int64_t needed =
      kPartialBlocksBytes + std::ranges::max(pieces, {}, &SegmentPiece::bytes).bytes;
  for (const SegmentPiece& piece : pieces)
    needed += kPartialBlocksBytes + piece.bytes / interval * kIndexEntriesBytes;
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  TRY_ASSIGN(const auto log,
             env.fs.open(segment_path(place.dir, cut.base, kLogSuffix), OpenMode::kReadWrite, 0));
  // Readers find the first batch by the index entry before it. Without gaps in the offsets they can
  // also search for it.
  const std::int64_t indexed = position_for(env.fs, place.dir, cut.base, *log, cut.first);
  const std::int64_t hole = indexed < needed && place.dense ? cut.position : indexed;
  if (hole < needed || hole > cut.position) return false;
  // The active segment must be closed first: recovery would end the log at the hole. An empty next
  // segment does that without needing a block.
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  if (view.files.segments.back() == cut.base) {
    TRY_ASSIGN(const WalkEnd end, end_of_segment(env, place, cut.base));
    if (end.bytes_left || end.next_offset != view.log_end) return false;
    if (const auto synced = log->sync(); !synced) {
      (void)distrust_segment(env, place, cut.base);
      return fail(synced.error());
    }
    for (const char* suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix})
      TRY(env.fs.open(segment_path(place.dir, view.log_end, suffix), OpenMode::kCreate,
                      env.file_mode));
    TRY(env.fs.sync_dir(place.dir));
  }
  return log->release_front(hole).has_value();
}

Result<void> apply_cut(const LogEnv& env, const PartitionPlace& place, const SegmentCut& cut) {
  // Rolling recovers the active segment, which could truncate it at damage.
  if (!cut.end) TRY(plan_pieces(env, place, cut, place.config.segment_bytes));
  auto copied = replace_by_pieces(env, place, cut, CutMethod::kCopy);
  if (copied || copied.error().code != Errc::kNoSpace) return copied;
  TRY(remove_pieces(env, place));
  TRY_ASSIGN(const bool released, release_deleted_bytes(env, place, cut));
  if (!released)
    return fail(Errc::kNoSpace,
                place.name() + ": the disk has no room to copy the records that stay",
                {"delete more"});
  LogEnv uninterrupted = env;  // a signal must not leave the hole behind
  uninterrupted.stop = {};
  return replace_by_pieces(uninterrupted, place, cut, CutMethod::kMove);
}

}  // namespace

PartitionPlace without_retention(PartitionPlace place) {
  return with_edited_config(std::move(place),
                            [](LogConfig& c) { c.retention_ms = c.retention_bytes = -1; });
}

Result<std::optional<SegmentCut>> plan_cut(const LogEnv& env, const PartitionPlace& place,
                                           Offset start) {
  if (!place.ours || start == Offset(0)) return std::nullopt;
  TRY_ASSIGN(const bool tiered, has_remote_tier(env, place));
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  const auto next = std::ranges::upper_bound(files.segments, start);
  if (tiered || next == files.segments.begin() || next[-1] == start) return std::nullopt;
  SegmentCut cut{.base = next[-1], .end = std::nullopt, .first = start};
  if (next != files.segments.end()) cut.end = *next;
  TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, cut.base));
  if (log.size < kCutBytesMin) return std::nullopt;
  Cursor cursor(env, place, start);
  TRY_ASSIGN(const Cursor::Step step, cursor.next());
  if (cursor.take_gone() > 0 || cursor.ended_unrecovered()) return std::nullopt;
  if (step == Cursor::Step::kBatch &&
      cursor.batch_path() == segment_path(place.dir, cut.base, kLogSuffix)) {
    cut.position = cursor.batch_position();
    cut.first = std::min(start, cursor.batch().header.base_offset);
  } else if (cut.end) {
    cut.position = log.size;  // compaction has left nothing after `start`
  }
  if (cut.first <= cut.base ||
      cut.position < std::max(kCutBytesMin, (log.size - cut.position) / kSizeSlack))
    return std::nullopt;
  return cut;
}

Result<std::vector<SegmentPiece>> plan_pieces(const LogEnv& env, const PartitionPlace& place,
                                              const SegmentCut& cut, std::int64_t piece_bytes) {
  CHECK(cut.first > cut.base);
  std::vector<SegmentPiece> pieces{{.base = cut.first, .position = cut.position}};
  // Not to the end of the file: after an interrupted cut the next segments repeat its end.
  const Offset end = cut.end.value_or(kAllAgreed);
  Cursor cursor(env, place, cut.first);
  while (cursor.next_offset() < end) {
    TRY(env.go_on());
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd || cursor.batch().header.base_offset >= end) break;
    const BatchHeader& header = cursor.batch().header;
    const std::int64_t position = pieces.back().position + pieces.back().bytes;
    if (cursor.batch_position() != position) {
      if (!cut.end) break;  // a producer has rolled the segment
      return fail(Errc::kConflict, place.name() + ": a segment changed meanwhile", {"try again"});
    }
    if (pieces.back().bytes >= piece_bytes)
      pieces.push_back({.base = header.base_offset, .position = position});
    SegmentPiece& piece = pieces.back();
    if (piece.bytes == 0) piece.first_batch_time = header.max_timestamp;
    if (header.count > 0)
      piece.newest = std::max(piece.newest, std::optional(header.max_timestamp));
    piece.bytes += header.size();
  }
  if (!cursor.ended_unrecovered()) return pieces;
  return fail(unrecovered_end(place, cursor.next_offset()));
}

Result<std::int64_t> cut_segment(const LogEnv& env, const PartitionPlace& place, Offset start) {
  if (!place.ours) return 0;
  const auto run = [&]() -> Result<std::int64_t> {
    const std::string name = DirLocks::compact_name(place.topic, place.partition.value());
    TRY_ASSIGN(auto lock, env.locks.try_byte(name));
    if (!lock) {
      // A compaction may hold the lock for long, so wait only if there is work.
      TRY_ASSIGN(const auto wanted, plan_cut(env, place, start));
      if (!wanted) return 0;
      TRY_ASSIGN(lock, env.locks.lock_byte(name));
    }
    TRY(remove_pieces(env, place));
    TRY_ASSIGN(const auto cut, plan_cut(env, place, start));
    if (!cut) return 0;
    TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
    if (files.unfinished_swap || files.segments.empty() || files.segments.front() != cut->base)
      return 0;
    const auto done = apply_cut(env, place, *cut);
    TRY(remove_pieces(env, place));
    TRY(done);
    return cut->position;
  };
  auto freed = run();
  // Nothing was ever appended, or another process has deleted the segment.
  if (!freed && freed.error().code == Errc::kNotFound) return 0;
  return freed;
}

}  // namespace spool
