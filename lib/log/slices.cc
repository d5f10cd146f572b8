#include "log/slices.h"

#include <algorithm>
#include <array>
#include <optional>

#include <fmt/format.h>

#include "base/buffer.h"
#include "base/shell_words.h"
#include "log/cluster_member.h"
#include "log/find_batch.h"
#include "log/header_reader.h"
#include "log/index_file.h"
#include "log/inventory.h"
#include "log/old_format.h"
#include "log/overlap.h"
#include "log/walk.h"
#include "record/batch.h"

namespace spool {

namespace {

constexpr std::size_t kOpenMax = 4;

/// A cluster node repairs itself, and logs what to do if it cannot.
std::string damage_advice(const LogEnv& env, const PartitionPlace& place) {
  return in_cluster(env, place) ? "" : fmt::format("; see 'spool topics repair {}'", place.topic);
}

}  // namespace

std::int64_t sendable_bytes(const Slice& slice, Offset* end) {
  HeaderReader headers(slice.file, slice.limits);
  Offset expected = slice.checked_end;
  if (end != nullptr) *end = expected;
  for (std::int64_t bytes = slice.checked_bytes; bytes < slice.bytes;) {
    const std::int64_t position = slice.position + bytes;
    const auto header = headers.at(position).value_or(std::nullopt);
    // The next fetch starts at this batch and gets the error.
    if (!header || !headers.in_sequence(*header, position, expected, slice.limits.dense))
      return bytes;
    expected = header->next_offset();
    bytes += header->size();
    if (end != nullptr && bytes <= slice.bytes) *end = expected;
  }
  return slice.bytes;
}

IntactBatches intact_batches(Bytes bytes, Offset from, const BatchRules& rules) {
  IntactBatches out{0, from};
  while (bytes.size() >= kBatchHeaderBytes) {
    BatchHeader header = BatchHeader::decode(bytes.data());
    if (!header.plausible() || header.size() > std::ssize(bytes)) break;
    if (rules.crc && check_batch(bytes, header) != BatchState::kWhole) break;
    const bool first = out.bytes == 0;
    if (header.next_offset() <= out.end || (!first && header.base_offset < out.end) ||
        (rules.dense && header.base_offset > out.end))
      break;
    const auto epoch =
        std::ranges::upper_bound(rules.epochs, header.base_offset, {}, &EpochStart::start);
    if (header.count > 0 && epoch != rules.epochs.begin() && epoch[-1].epoch != header.leader_epoch)
      break;
    bytes = bytes.subspan(static_cast<std::size_t>(header.size()));
    out = {out.bytes + header.size(), header.next_offset()};
  }
  return out;
}

Result<IntactBatches> read_intact(const Slice& slice, Offset from, BatchRules rules,
                                  std::string& out) {
  out.resize(static_cast<std::size_t>(slice.limits.dense ? slice.bytes : sendable_bytes(slice)));
  TRY_ASSIGN(
      const std::size_t got,
      slice.file->read_at({reinterpret_cast<std::byte*>(out.data()), out.size()}, slice.position));
  rules.dense = slice.limits.dense;
  const IntactBatches intact = intact_batches(as_bytes(out).first(got), from, rules);
  out.resize(static_cast<std::size_t>(intact.bytes));
  if (intact.bytes > 0) return intact;
  return fail(Errc::kCorrupt,
              fmt::format("'{}' is damaged at byte {}: the batch with offset {} is corrupt",
                          slice.file->path(), slice.position, from.value()));
}

void Slices::forget() {
  bases_.clear();
  open_.clear();
}

/// The list of segments, read again when the log has a newer one.
Result<void> Slices::list(const Appender::End& end) {
  if (!bases_.empty() && bases_.back() >= end.segment) return {};
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  bases_ = files.segments;
  swapping_ = files.unfinished_swap;
  // What was the last one has grown since, until it ended.
  open_.clear();
  return {};
}

Result<Slices::Open*> Slices::segment(Offset base) {
  const auto at = open_.find(base);
  if (at != open_.end()) {
    at->second.used = ++uses_;
    return &at->second;
  }
  if (open_.size() >= kOpenMax)
    open_.erase(std::min_element(open_.begin(), open_.end(), [](const auto& a, const auto& b) {
      return a.second.used < b.second.used;
    }));
  Open o;
  TRY_ASSIGN(o.file, open_segment_log(env_.fs, place_.dir, base));
  TRY_ASSIGN(const FileStat st, o.file->stat());
  o.size = st.size;
  o.used = ++uses_;
  return &open_.emplace(base, std::move(o)).first->second;
}

Result<std::int64_t> Slices::hint(Offset base, const Open& open, Offset offset) {
  File& log = *open.file;
  std::array<std::byte, kBatchHeaderBytes> raw{};
  if (const auto known = std::ranges::find(open.ends, offset, &Appender::End::next_offset);
      known != open.ends.end()) {
    TRY_ASSIGN(const std::size_t got, log.read_at(raw, known->position));
    const BatchHeader h = BatchHeader::decode(raw.data());
    if (got == raw.size() && h.plausible() && h.base_offset == offset) return known->position;
  }
  const auto index =
      OffsetIndex::open_read(env_.fs, segment_path(place_.dir, base, kIndexSuffix), base);
  if (!index) return 0;  // a hint; without it the segment is read from its start
  TRY_ASSIGN(const std::int64_t count,
             index->partition_point([&](const OffsetEntry& e) { return e.offset <= offset; }));
  for (std::int64_t back = 1; back <= std::min<std::int64_t>(count, 2); ++back) {
    TRY_ASSIGN(const OffsetEntry entry, index->at(count - back));
    // Only the header is compared: verifying the CRC would read the batch again on every fetch.
    if (entry.position < 0) return 0;
    TRY_ASSIGN(const std::size_t got, log.read_at(raw, entry.position));
    if (got < raw.size()) return 0;
    const BatchHeader h = BatchHeader::decode(raw.data());
    if (!h.plausible() || h.base_offset < base || entry.offset > offset) continue;
    // A batch that ends before its entry's offset is either the first of a set that Kafka indexed
    // together, or has a corrupt base offset. Starting one entry earlier tells them apart.
    if (h.last_offset() == entry.offset || (back == 2 && h.last_offset() < entry.offset))
      return entry.position;
  }
  return 0;
}

Result<Slice> Slices::find(Offset offset, std::int64_t bytes_max, bool whole_first,
                           const Appender::End& end, bool strict) {
  auto slice = search(offset, bytes_max, whole_first, end, strict);
  if (slice || slice.error().code != Errc::kCorrupt) return slice;
  // Compaction may have merged segments or left gaps since they were listed.
  forget();
  gaps_allowed_ = !place_.dense_now();
  return search(offset, bytes_max, whole_first, end, strict);
}

Result<Slice> Slices::search(Offset offset, std::int64_t bytes_max, bool whole_first,
                             const Appender::End& end, bool strict) {
  if (offset >= end.next_offset) return Slice{};
  TRY(list(end));
  auto at = std::upper_bound(bases_.begin(), bases_.end(), offset);
  if (at == bases_.begin() && !bases_.empty())
    return fail(Errc::kNotFound, fmt::format("{}: the segment with offset {} was deleted",
                                             place_.name(), offset.value()));
  if (at != bases_.begin()) --at;
  std::optional<SegmentOverlap> outer;
  if (!place_.dense && at != bases_.end() && *at < end.segment) {
    TRY_ASSIGN(outer, find_outer_segment(env_, place_, bases_, *at + 1, offset));
    if (outer) {
      at = std::ranges::find(bases_, outer->base);
      open_.erase(*at);  // that may be the file from before a compaction
    }
  }
  // The offset may be behind the last batch of its segment: then the next one begins with it.
  for (; at != bases_.end() && *at <= end.segment; ++at) {
    if (strict && *at > offset && at != bases_.begin() && place_.dense && !gaps_allowed_)
      return fail(Errc::kCorrupt,
                  fmt::format("'{}' is damaged: offsets {} to {} are missing{}", place_.dir,
                              offset.value(), at->value() - 1, damage_advice(env_, place_)));
    const bool passes_gap = *at > offset && at != bases_.begin();
    const bool opens_compacted = !place_.dense && *at < end.segment && !open_.contains(*at);
    if (strict && place_.replicated && (passes_gap || opens_compacted)) {
      TRY_ASSIGN(const auto operation, env_.locks.begin());
      TRY_ASSIGN(const auto lock, env_.locks.lock_append(place_.topic, place_.partition));
      TRY(check_inventory(env_, place_, passes_gap ? at[-1] : *at,
                          *at + (opens_compacted ? 1 : 0)));
    }
    TRY_ASSIGN(Open * open, segment(*at));
    const std::int64_t limit = *at == end.segment ? end.position : open->size;
    TRY_ASSIGN(std::int64_t position, hint(*at, *open, offset));
    const bool unbounded = swapping_ || outer || *at == end.segment || at + 1 == bases_.end();
    const SegmentLimits limits{limit, unbounded ? end.next_offset : at[1],
                               place_.dense && !gaps_allowed_};
    HeaderReader headers(open->file, limits);
    const std::int64_t start = position;
    Offset expected = *at;
    std::int64_t corrupt_at = -1;  // position of a corrupt batch that may hold `offset`
    for (;;) {
      TRY_ASSIGN(const auto header, headers.at(position));
      if (!header) break;
      if (position == start && start > 0) expected = header->base_offset;  // hint() checked it
      if (!headers.in_sequence(*header, position, expected, limits.dense && corrupt_at < 0)) {
        if (corrupt_at < 0) corrupt_at = position;
        position += header->size();
        continue;
      }
      if (corrupt_at >= 0 && header->base_offset > offset) break;
      corrupt_at = -1;
      expected = header->next_offset();
      if (header->last_offset() < offset) {
        position += header->size();
        continue;
      }
      if (header->size() > bytes_max && !whole_first) return Slice{};
      const std::int64_t bytes = std::max(bytes_max, header->size());
      if (auto& ends = open->ends; *at == end.segment && bytes >= limit - position &&
                                   ends.front().next_offset != end.next_offset) {
        std::shift_right(ends.begin(), ends.end(), 1);
        ends.front() = end;
      }
      return Slice{open->file,     position, std::min(bytes, limit - position), *at, limits,
                   header->size(), expected};
    }
    if (corrupt_at >= 0)
      return fail(Errc::kCorrupt,
                  fmt::format("'{}' is damaged at byte {}: the batch expected at offset {} has a "
                              "corrupt base offset{}",
                              segment_path(place_.dir, *at, kLogSuffix), corrupt_at,
                              expected.value(), damage_advice(env_, place_)));
    if (position < limit) {
      TRY(refuse_old_format(*open->file, position));
      return fail(
          Errc::kCorrupt,
          fmt::format("'{}': no valid batch starts at byte {}",
                      segment_path(place_.dir, *at, kLogSuffix), position),
          {"to check the log, run: " + spool_command_in(parent_path(place_.dir), "topics verify")});
    }
  }
  return Slice{};
}

}  // namespace spool
