#include "log/check/leftovers.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "log/check/repair_segment.h"
#include "log/cursor.h"
#include "log/deletion/remove_segments.h"
#include "log/find_batch.h"
#include "log/inventory.h"
#include "log/lookup.h"
#include "log/repair_hint.h"

namespace spool {

namespace {

/// The intact batches of one segment file that end after an offset.
class SegmentBatches {
 public:
  static Result<SegmentBatches> open(const LogEnv& env, const PartitionPlace& place, Offset base,
                                     Offset from) {
    TRY_ASSIGN(const std::shared_ptr<File> log,
               env.fs.open(segment_path(place.dir, base, kLogSuffix), OpenMode::kRead, 0));
    return SegmentBatches(log, position_for(env.fs, place.dir, base, *log, from), base, from);
  }

  /// nullopt at the end of the file.
  Result<std::optional<BatchHeader>> next() {
    for (;;) {
      const std::int64_t position = reader_.position();
      TRY_ASSIGN(const BatchReader::Item item, reader_.next());
      if (item == BatchReader::Item::kEnd) return std::nullopt;
      const BatchHeader header = reader_.view().header;
      if (item == BatchReader::Item::kBatch && header.base_offset >= end_) {
        end_ = header.next_offset();
        if (end_ > from_) return header;
        continue;
      }
      TRY_ASSIGN(const auto found, find_behind(reader_.file(), position, {end_}, false));
      if (!found || found->header.base_offset > from_) damage_ = std::min(damage_, end_);
      if (!found) return std::nullopt;
      reader_.seek(found->position);
    }
  }
  [[nodiscard]] Bytes bytes() const { return reader_.view().bytes; }
  [[nodiscard]] Offset end() const { return end_; }
  /// The offset that was due at the first damage that was passed, or kOffsetMax.
  [[nodiscard]] Offset damage() const { return damage_; }

 private:
  SegmentBatches(const std::shared_ptr<File>& log, std::int64_t position, Offset base, Offset from)
      : reader_(log, position, std::size_t{1} << 18), from_(from), end_(base) {}

  BatchReader reader_;
  Offset from_;
  Offset end_;
  Offset damage_ = kOffsetMax;
};

/// Fills in `end` and `redundant`.
Result<void> compare_with_outer(const LogEnv& env, const PartitionPlace& place,
                                LeftoverSegment& leftover) {
  TRY_ASSIGN(auto outer, SegmentBatches::open(env, place, leftover.outer.base, leftover.base));
  TRY_ASSIGN(auto inner, SegmentBatches::open(env, place, leftover.base, leftover.base));
  const bool dense = place.dense_now();
  bool agrees = true;
  TRY_ASSIGN(auto kept, outer.next());
  for (;;) {
    TRY(env.go_on());
    TRY_ASSIGN(const auto batch, inner.next());
    if (!batch) break;
    if (batch->base_offset >= leftover.outer.end) continue;
    while (kept && kept->next_offset() <= batch->base_offset) {
      TRY_ASSIGN(kept, outer.next());
    }
    if (!kept || kept->base_offset >= batch->next_offset()) {
      agrees = agrees && kept && !dense;  // compaction has removed it
    } else {
      agrees = agrees && (is_same_or_compacted(*kept, *batch) ||
                          (!dense && is_same_or_compacted(*batch, *kept)));
    }
  }
  leftover.end = inner.end();
  // Copying the part beyond the outer segment would turn damage in it into a gap.
  const bool rest_is_intact = inner.damage() >= inner.end() || inner.end() <= leftover.outer.end;
  leftover.redundant = agrees && rest_is_intact && outer.damage() >= leftover.end;
  return {};
}

/// Makes a segment at `from` of the batches of `source` below `to`, if there are any.
Result<void> copy_to_new_segment(const LogEnv& env, const PartitionPlace& place, Offset source,
                                 Offset from, Offset to) {
  const std::string target = segment_path(place.dir, from, kLogSuffix);
  if (from >= to || env.fs.stat(target)) return {};
  TRY_ASSIGN(auto batches, SegmentBatches::open(env, place, source, from));
  const std::string temporary = join_path(place.dir, "spool.leftover.tmp");
  std::unique_ptr<File> file;
  for (std::int64_t size = 0;;) {
    TRY_ASSIGN(const auto batch, batches.next());
    if (!batch || batch->next_offset() > to) break;
    if (batch->base_offset < from) continue;
    if (!file) {
      TRY_ASSIGN(file, env.fs.open(temporary, OpenMode::kReplace, env.file_mode));
    }
    TRY(file->write_at(batches.bytes(), size));
    size += batch->size();
  }
  if (batches.damage() < std::min(to, batches.end()))
    env.reporter.warning(
        fmt::format("'{}' is damaged at offset {}; only its intact batches are kept",
                    segment_path(place.dir, source, kLogSuffix), batches.damage().value()));
  if (!file) return {};
  TRY(file->sync());
  TRY(remove_search_hints(env, place));
  TRY(env.fs.rename(temporary, target));
  TRY(env.fs.sync_dir(place.dir));
  const bool aborted = env.fs.stat(segment_path(place.dir, source, kTxnIndexSuffix)).has_value();
  return rebuild_indexes(env, place, from, /*closed=*/to != kOffsetMax, aborted);
}

}  // namespace

Result<std::vector<LeftoverSegment>> find_leftovers(const LogEnv& env, const PartitionPlace& place,
                                                    Offset below) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  const std::vector<Offset>& bases = files.segments;
  TRY_ASSIGN(const auto overlaps, find_overlaps(env, place, bases, below));
  std::vector<LeftoverSegment> out;
  Offset reached(0);
  for (const SegmentOverlap& outer : overlaps) {
    if (outer.base < reached) continue;  // a leftover itself
    reached = outer.end;
    for (auto at = std::ranges::upper_bound(bases, outer.base);
         at != bases.end() && *at < outer.end; ++at) {
      LeftoverSegment leftover{outer, *at, *at, at + 1 == bases.end() ? kOffsetMax : at[1]};
      const auto compared = compare_with_outer(env, place, leftover);
      if (!compared && compared.error().code == Errc::kNotFound) continue;  // part of a swap
      TRY(compared);
      // The rest can become a segment only if that name is free, or already has all of the rest.
      if (leftover.end > outer.end && std::ranges::binary_search(bases, outer.end)) {
        TRY_ASSIGN(const WalkEnd rest, end_of_segment(env, place, outer.end));
        if (rest.next_offset < leftover.end) leftover.redundant = false;
      }
      out.push_back(leftover);
    }
  }
  return out;
}

Result<std::string> set_leftover_aside(const LogEnv& env, const PartitionPlace& place,
                                       const LeftoverSegment& leftover) {
  CHECK(leftover.redundant);
  const std::string path = segment_path(place.dir, leftover.base, kLogSuffix);
  if (leftover.end > leftover.outer.end)
    TRY(copy_to_new_segment(env, place, leftover.base, leftover.outer.end,
                            std::max(leftover.end, leftover.next_base)));
  TRY(remove_search_hints(env, place));
  TRY(edit_inventory(env, place, leftover.base, leftover.base + 1, {}));
  TRY_ASSIGN(std::string kept, free_bad_path(env, place, path.substr(place.dir.size() + 1)));
  TRY(env.fs.rename(path, kept));
  for (const char* suffix : {kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix, kSnapshotSuffix})
    TRY(unlink_if_there(env.fs, segment_path(place.dir, leftover.base, suffix)));
  TRY(env.fs.sync_dir(place.dir));
  return kept;
}

Result<void> complete_leftover(const LogEnv& env, const PartitionPlace& place,
                               const LeftoverSegment& leftover) {
  if (leftover.end >= leftover.outer.end) return {};
  if (leftover.end == leftover.base &&
      leftover.redundant)  // empty, and has the name that is needed
    TRY(set_leftover_aside(env, place, leftover));
  return copy_to_new_segment(env, place, leftover.outer.base, leftover.end, leftover.next_base);
}

Result<std::vector<LeftoverSegment>> set_leftovers_aside(const LogEnv& env,
                                                         const PartitionPlace& place) {
  if (place.dense) return {};
  for (;;) {
    TRY_ASSIGN(auto leftovers, find_leftovers(env, place, kOffsetMax));
    if (std::ranges::none_of(leftovers, &LeftoverSegment::redundant)) return leftovers;
    for (const LeftoverSegment& leftover : leftovers) {
      if (!leftover.redundant) continue;
      TRY_ASSIGN(const std::string kept, set_leftover_aside(env, place, leftover));
      env.reporter.event(
          fmt::format("{}: the segment at offset {} is a leftover that overlaps the one at "
                      "offset {}; moved it to '{}'",
                      place.name(), leftover.base.value(), leftover.outer.base.value(), kept));
      if (leftover.end > leftover.outer.end) break;  // there is a new segment
    }
  }
}

Result<void> require_no_leftovers(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const auto leftovers, set_leftovers_aside(env, place));
  if (leftovers.empty()) return {};
  return fail(Errc::kCorrupt,
              fmt::format("'{}' overlaps '{}', and their batches differ",
                          segment_path(place.dir, leftovers.front().base, kLogSuffix),
                          segment_path(place.dir, leftovers.front().outer.base, kLogSuffix)),
              {repair_hint(place)});
}

Result<std::string> free_bad_path(const LogEnv& env, const PartitionPlace& place,
                                  const std::string& name) {
  // Always with a number: Kafka does not start if a name ends like a segment's but has no offset.
  for (int i = 1;; ++i) {
    std::string kept = join_path(place.dir, fmt::format("spool.bad-{}-{}", name, i));
    const auto there = env.fs.stat(kept);
    if (there) continue;
    if (there.error().code != Errc::kNotFound) return fail(there.error());
    return kept;
  }
}

}  // namespace spool
