#include "log/overlap.h"

#include <algorithm>
#include <array>
#include <map>
#include <mutex>

#include "log/cursor.h"
#include "log/index_file.h"
#include "log/segment.h"

namespace spool {

namespace {

/// By folder, the leading base offsets of a listing in which no segment reaches past the next.
/// Without it, a command that opens a cursor for each segment would cost the square of their
/// number.
class DisjointSegments {
 public:
  static DisjointSegments& instance() {
    static auto* const known = new DisjointSegments();  // threads may outlive main()
    return *known;
  }
  /// How many leading segments of `bases` need no check.
  std::size_t count(const std::string& dir, std::span<const Offset> bases) {
    const std::lock_guard guard(mutex_);
    const auto known = listings_.find(dir);
    if (known == listings_.end()) return 0;
    const auto same = std::ranges::mismatch(bases, known->second).in1 - bases.begin();
    return same == 0 ? 0 : static_cast<std::size_t>(same - 1);
  }
  void keep(const std::string& dir, std::span<const Offset> bases) {
    constexpr std::size_t kFoldersMax = 16384;
    const std::lock_guard guard(mutex_);
    if (listings_.size() >= kFoldersMax) listings_.clear();
    listings_[dir].assign(bases.begin(), bases.end());
  }

 private:
  std::mutex mutex_;
  std::map<std::string, std::vector<Offset>> listings_;
};

struct FinalBatch {
  std::optional<BatchHeader> header;
  Offset previous_end;
};

/// Walks the headers from the end of the index. No header if their offsets do not ascend.
Result<FinalBatch> read_final_batch(const LogEnv& env, const PartitionPlace& place, Offset base) {
  TRY_ASSIGN(const auto log, open_segment_log(env.fs, place.dir, base));
  TRY_ASSIGN(const FileStat st, log->stat());
  std::array<std::byte, 4096> window{};
  std::int64_t window_start = 0;
  std::int64_t window_end = 0;
  const auto header_at = [&](std::int64_t position) -> Result<std::optional<BatchHeader>> {
    const std::int64_t end = position + static_cast<std::int64_t>(kBatchHeaderBytes);
    if (position < 0 || end > st.size) return std::nullopt;
    if (position < window_start || end > window_end) {
      TRY_ASSIGN(const std::size_t got, log->read_at(window, position));
      window_start = position;
      window_end = position + static_cast<std::int64_t>(got);
      if (end > window_end) return std::nullopt;
    }
    const BatchHeader header = BatchHeader::decode(window.data() + (position - window_start));
    if (!header.plausible() || position + header.size() > st.size) return std::nullopt;
    return header;
  };

  std::int64_t position = 0;
  if (st.size > std::ssize(window)) {
    const auto index =
        OffsetIndex::open_read(env.fs, segment_path(place.dir, base, kIndexSuffix), base);
    // Not the last entry, because the batch before the final one is needed too.
    if (index && index->count() >= 2) {
      const OffsetEntry entry = index->at(index->count() - 2).value_or(OffsetEntry());
      TRY_ASSIGN(const auto header, header_at(entry.position));
      if (header && header->base_offset >= base && header->last_offset() <= entry.offset)
        position = entry.position;
    }
  }
  for (FinalBatch out{std::nullopt, base};;) {
    TRY_ASSIGN(const auto header, header_at(position));
    if (!header) return out;
    if (out.header) out.previous_end = out.header->next_offset();
    if (header->base_offset < out.previous_end) return FinalBatch{std::nullopt, base};
    out.header = header;
    position += header->size();
  }
}

/// The CRC does not cover a base offset, so a flipped bit can move the final batch of the first of
/// `bases` into a later segment. Returns whether another file confirms its offsets.
Result<bool> is_final_batch_confirmed(const LogEnv& env, const PartitionPlace& place,
                                      std::span<const Offset> bases, const BatchHeader& batch) {
  const auto next = std::ranges::upper_bound(bases, batch.last_offset());
  const Offset inner = next[-1];
  TRY_ASSIGN(const std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, inner));
  BatchReader reader(log, position_for(env.fs, place.dir, inner, *log, batch.base_offset), 16384);
  while (reader.next() == BatchReader::Item::kBatch)
    if (reader.view().header.next_offset() > batch.base_offset)
      return is_same_or_compacted(reader.view().header, batch);
  if (next == bases.end()) return false;
  if (*next == batch.next_offset()) return true;
  const auto times = TimeIndex::open_read(
      env.fs, segment_path(place.dir, bases.front(), kTimeIndexSuffix), bases.front());
  return times && times->count() > 0 &&
         times->at(times->count() - 1).value_or(TimeEntry()).offset == batch.last_offset();
}

/// The offset up to which the first of at least two segments is known to reach.
Result<Offset> confirmed_end(const LogEnv& env, const PartitionPlace& place,
                             std::span<const Offset> bases) {
  TRY_ASSIGN(const FinalBatch last, read_final_batch(env, place, bases.front()));
  if (!last.header) return bases.front();
  const Offset end = last.header->next_offset();
  if (end <= bases[1] || last.header->base_offset == last.previous_end ||
      (last.previous_end > bases[1] && end <= bases.back()))
    return end;
  TRY_ASSIGN(const bool confirmed, is_final_batch_confirmed(env, place, bases, *last.header));
  return confirmed ? end : last.previous_end;
}

}  // namespace

bool is_same_or_compacted(const BatchHeader& earlier, const BatchHeader& later) {
  if (earlier.base_offset != later.base_offset ||
      earlier.last_offset_delta != later.last_offset_delta ||
      earlier.leader_epoch != later.leader_epoch || earlier.producer_id != later.producer_id)
    return false;
  if (earlier.count != later.count) return later.count < earlier.count;
  // Each replica writes its own delete horizon.
  const bool rewritten =
      ((earlier.attributes | later.attributes) & batch_attribute::kDeleteHorizon) != 0;
  return rewritten ? earlier.max_timestamp == later.max_timestamp : earlier.crc == later.crc;
}

Result<std::vector<SegmentOverlap>> find_overlaps(const LogEnv& env, const PartitionPlace& place,
                                                  std::span<const Offset> bases, Offset below) {
  std::vector<SegmentOverlap> out;
  const std::size_t known = DisjointSegments::instance().count(place.dir, bases);
  std::size_t disjoint = known;
  for (std::size_t i = known; i + 1 < bases.size() && bases[i] < below; ++i) {
    const auto end = confirmed_end(env, place, bases.subspan(i));
    if (!end && end.error().code == Errc::kNotFound) continue;  // offloaded or deleted
    if (!end) return fail(end.error());
    if (*end > bases[i + 1]) {
      out.push_back({bases[i], *end});
    } else if (disjoint == i) {
      ++disjoint;
    }
  }
  if (disjoint > known) DisjointSegments::instance().keep(place.dir, bases.first(disjoint + 1));
  return out;
}

Result<std::optional<SegmentOverlap>> find_outer_segment(const LogEnv& env,
                                                         const PartitionPlace& place,
                                                         std::span<const Offset> bases,
                                                         Offset below, Offset offset) {
  TRY_ASSIGN(const auto overlaps, find_overlaps(env, place, bases, below));
  for (const SegmentOverlap& outer : overlaps)
    if (outer.base <= offset && offset < outer.end) return outer;
  return std::nullopt;
}

}  // namespace spool
