#include "log/find_batch.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "log/walk.h"

namespace spool {

namespace {

constexpr std::size_t kWindowBytes = std::size_t{1} << 16;
constexpr std::size_t kBehindChunk = 4096;
constexpr std::size_t kCrcChunk = std::size_t{1} << 18;
constexpr auto kHeaderSize = static_cast<std::int64_t>(kBatchHeaderBytes);
constexpr std::int64_t kEndOfFile = std::numeric_limits<std::int64_t>::max();
/// How far behind a batch that leaves a gap others are asked for their offsets, and how often they
/// may begin anew.
constexpr std::int64_t kAskedBytes = std::int64_t{1} << 20;
constexpr std::size_t kRunsMax = 256;
/// So many times larger than usual records may be.
constexpr double kSizesDiffer = 5;

/// The CRC of a file from one place to others behind it, in ascending order.
class RunningCrc {
 public:
  RunningCrc(File& file, std::int64_t from) : file_(file), at_(from) {}
  /// Of all from the first place up to `end`.
  [[nodiscard]] Result<std::uint32_t> upto(std::int64_t end) {
    while (at_ < end) {
      chunk_.resize(static_cast<std::size_t>(
          std::min<std::int64_t>(end - at_, static_cast<std::int64_t>(kCrcChunk))));
      TRY_ASSIGN(const std::size_t got, file_.read_at(chunk_.mutable_bytes(), at_));
      if (got == 0) return fail(Errc::kCorrupt, "a segment shrank while it was read");
      crc_ = crc32c_extend(crc_, chunk_.bytes().first(got));
      at_ += static_cast<std::int64_t>(got);
    }
    return crc_;
  }

 private:
  File& file_;
  std::int64_t at_;
  std::uint32_t crc_ = 0;
  Buffer chunk_;
};

/// Whole batches in a row, each with the offsets that follow those in front of it.
struct Run {
  FoundBatch first;
  std::int64_t end = 0;  ///< byte behind it
  Offset next;           ///< offset behind it
  [[nodiscard]] double bytes() const { return static_cast<double>(end - first.position); }
};

/// With which of the runs, which are in the order of the file, a log goes on behind `at`: the first
/// one of those that together hold most and whose offsets ascend. Where there are no gaps, as many
/// bytes have to be missing between them as the offsets that are, by their usual size, or nearly.
const FoundBatch& first_in_order(const std::vector<Run>& runs, std::int64_t at,
                                 const Sought& sought) {
  double bytes = 0;
  double offsets = 0;
  for (const Run& run : runs) {
    bytes += run.bytes();
    offsets += static_cast<double>(run.next - run.first.header.base_offset);
  }
  // What `run` adds behind what ends at `end` and `next`.
  const auto worth = [&](const Run& run, std::int64_t end, Offset next) {
    if (!sought.dense) return run.bytes();
    const auto there = static_cast<double>(run.first.position - end);
    const double due = static_cast<double>(run.first.header.base_offset - next) * bytes / offsets;
    const double twice = std::max(0.0, -due);
    const auto [less, more] = std::minmax({there, std::max(0.0, due)});
    return run.bytes() - twice - std::max(0.0, more - kSizesDiffer * less);
  };
  std::vector<std::pair<double, std::size_t>> best;  // by its last run: worth, and the first one
  for (std::size_t i = 0; i < runs.size(); ++i) {
    best.emplace_back(worth(runs[i], at, sought.due), i);
    for (std::size_t before = 0; before < i; ++before) {
      const Offset next = runs[before].next;
      if (next > (sought.dense ? runs[i].next - 1 : runs[i].first.header.base_offset)) continue;
      const double sum = best[before].first + worth(runs[i], runs[before].end, next);
      if (sum > best[i].first) best[i] = {sum, best[before].second};
    }
  }
  const auto most = std::max_element(
      best.begin(), best.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  return runs[most->second].first;
}

/// For a reader that lives no longer than `file`.
std::shared_ptr<File> borrowed(File& file) {
  return {std::shared_ptr<File>(), &file};
}

Result<std::optional<FoundBatch>> whole_at(File& file, std::int64_t at, std::size_t chunk_bytes) {
  BatchReader reader(borrowed(file), at, chunk_bytes);
  TRY_ASSIGN(const BatchReader::Item item, reader.next());
  if (item != BatchReader::Item::kBatch) return std::optional<FoundBatch>();
  return std::optional(FoundBatch{at, reader.view().header});
}

/// Whether a batch with this header may be the next one behind `skipped` bytes.
bool could_follow(const BatchHeader& h, std::int64_t skipped, const Sought& sought) {
  if (!h.plausible() || h.base_offset < sought.due || h.next_offset() > sought.limit) return false;
  if (!sought.dense) return h.base_offset - sought.due < kSegmentOffsets;
  // A compressed batch holds many records in few bytes: this is what so many bytes can have held.
  constexpr std::int64_t kRecordsMax = (std::int64_t{256} << 20) / 7;
  return (h.base_offset - sought.due) / kRecordsMax <= skipped / kHeaderSize;
}

/// The first whole batch that begins in [from, until).
Result<std::optional<FoundBatch>> first_whole(File& file, std::int64_t from, const Sought& sought,
                                              std::int64_t until = kEndOfFile) {
  TRY_ASSIGN(const FileStat st, file.stat());
  Buffer window;
  for (std::int64_t at = from; at < until && at + kHeaderSize <= st.size;) {
    // The headers that begin in front of `until`, and no more.
    window.resize(static_cast<std::size_t>(std::min(
        static_cast<std::int64_t>(kWindowBytes), std::min(until, st.size) - at + kHeaderSize - 1)));
    TRY_ASSIGN(const std::size_t got, file.read_at(window.mutable_bytes(), at));
    if (got < kBatchHeaderBytes) break;
    const std::byte* begin = window.data();
    const std::size_t last = got - kBatchHeaderBytes;  // last place where a header fits
    for (std::size_t i = 0; i <= last; ++i) {
      const void* magic = std::memchr(begin + i + batch_field::kMagic, 2, last - i + 1);
      if (magic == nullptr) break;
      i = static_cast<std::size_t>(static_cast<const std::byte*>(magic) - begin) -
          batch_field::kMagic;
      const BatchHeader header = BatchHeader::decode(begin + i);
      const std::int64_t place = at + static_cast<std::int64_t>(i);
      if (!could_follow(header, place - from, sought) || place + header.size() > st.size) continue;
      TRY_ASSIGN(const auto whole, whole_at(file, place, kBehindChunk));
      if (whole) return whole;
    }
    at += static_cast<std::int64_t>(last) + 1;
  }
  return std::optional<FoundBatch>();
}

/// The header of the damaged batch at `at`, if it makes sense.
Result<std::optional<BatchHeader>> damaged_header(File& file, std::int64_t at) {
  std::array<std::byte, kBatchHeaderBytes> raw{};
  TRY_ASSIGN(const std::size_t got, file.read_at(raw, at));
  const BatchHeader header = BatchHeader::decode(raw.data());
  const bool sense = got == raw.size() && header.plausible();
  return sense ? std::optional(header) : std::nullopt;
}

/// The whole batch that begins where the damaged one says that it ends, and goes on with its
/// offsets.
Result<std::optional<FoundBatch>> vouched_for(File& file, std::int64_t at,
                                              const std::optional<BatchHeader>& damaged,
                                              const Sought& sought) {
  if (!damaged || damaged->base_offset < sought.due) return std::optional<FoundBatch>();
  TRY_ASSIGN(auto next, whole_at(file, at + damaged->size(), kBehindChunk));
  if (next && (next->header.base_offset != damaged->next_offset() ||
               next->header.next_offset() > sought.limit))
    next.reset();
  return next;
}

/// The first whole batch behind the damaged one at `at`, but none that may be within it.
Result<std::optional<FoundBatch>> first_behind(File& file, std::int64_t at,
                                               const std::optional<BatchHeader>& damaged,
                                               const Sought& sought) {
  if (!damaged ||
      (sought.dense ? damaged->base_offset != sought.due : damaged->base_offset < sought.due))
    return first_whole(file, at + 1, sought);
  const std::int64_t claimed_end = at + damaged->size();
  RunningCrc crc(file, at + static_cast<std::int64_t>(batch_field::kAttributes));
  for (std::int64_t from = at + 1;;) {
    TRY_ASSIGN(const auto found, first_whole(file, from, sought));
    if (!found || found->position >= claimed_end) return found;
    from = found->position + 1;
    if (found->position - at < kHeaderSize) continue;
    TRY_ASSIGN(const std::uint32_t really, crc.upto(found->position));
    if (really == damaged->crc) return found;
  }
}

/// What stands at `from` and behind, up to kAskedBytes behind the first batch. `ordered_to`: see
/// find_behind().
Result<std::vector<Run>> runs_from(File& file, std::int64_t from, const Sought& sought,
                                   std::int64_t* ordered_to) {
  const Sought any{sought.due, false, sought.limit};
  std::vector<Run> runs;
  BatchReader reader(borrowed(file), from, kCrcChunk);
  bool ordered = true;
  for (std::int64_t until = kEndOfFile; reader.position() < until && runs.size() < kRunsMax;) {
    const std::int64_t at = reader.position();
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item == BatchReader::Item::kEnd) break;
    if (item != BatchReader::Item::kBatch) {
      TRY_ASSIGN(const auto damaged, damaged_header(file, at));
      TRY_ASSIGN(auto found, vouched_for(file, at, damaged, any));
      if (!found) {
        TRY_ASSIGN(found, first_whole(file, at + 1, any, until));
      }
      if (!found) break;
      reader.seek(found->position);
      ordered = false;
      continue;
    }
    if (until == kEndOfFile) until = reader.position() + kAskedBytes;
    const BatchHeader& h = reader.view().header;
    if (h.base_offset < sought.due || h.next_offset() > sought.limit) continue;
    ordered = ordered && (runs.empty() || h.base_offset >= runs.back().next);
    if (runs.empty() || runs.back().end != at || runs.back().next != h.base_offset)
      runs.push_back({{at, h}, 0, {}});
    runs.back().end = reader.position();
    runs.back().next = h.next_offset();
  }
  if (ordered && ordered_to != nullptr) *ordered_to = reader.position();
  return runs;
}

}  // namespace

Result<std::optional<FoundBatch>> find_behind(File& file, std::int64_t at, const Sought& sought,
                                              bool was_on_disk, std::int64_t* ordered_to) {
  std::optional<FoundBatch> first;
  TRY_ASSIGN(std::optional<FoundBatch> self, whole_at(file, at, kCrcChunk));
  if (self) {
    const std::int64_t end = at + self->header.size();
    const Offset next = self->header.next_offset();
    TRY_ASSIGN(first, first_whole(file, end, sought));
    const bool follows =
        first ? first->position == end && first->header.base_offset == next : next == sought.limit;
    const bool may = sought.dense ? follows : ordered_to != nullptr;
    if (!may || self->header.base_offset <= sought.due) self.reset();
    if (!first) return self;
  } else {
    TRY_ASSIGN(const auto damaged, damaged_header(file, at));
    TRY_ASSIGN(first, vouched_for(file, at, damaged, sought));
    if (first && (!sought.dense || damaged->base_offset == sought.due)) return first;
    TRY_ASSIGN(first, first_behind(file, at, damaged, sought));
    if (!first && was_on_disk) {
      TRY_ASSIGN(first, first_whole(file, at + 1, sought));
    }
  }
  if (!first || first->header.base_offset == sought.due) return first;
  TRY_ASSIGN(const std::vector<Run> runs,
             runs_from(file, self ? at : first->position, sought, ordered_to));
  return runs.empty() ? first : std::optional(first_in_order(runs, at, sought));
}

Result<bool> has_hole(File& file, std::int64_t from, std::int64_t to) {
  constexpr std::int64_t kSectorBytes = 512;
  constexpr std::int64_t kHoleBytes = 12;
  constexpr std::int64_t kOffsetZeros = 5;  // fewer would hardly have changed a base offset
  std::array<std::byte, 16384> raw{};
  std::int64_t zeros = 0;
  for (std::int64_t at = from; at < to;) {
    const auto wanted = static_cast<std::size_t>(std::min(to - at, std::ssize(raw)));
    TRY_ASSIGN(const std::size_t got, file.read_at(MutableBytes(raw).first(wanted), at));
    if (got == 0) break;
    for (const std::byte byte : Bytes(raw).first(got)) {
      zeros = byte == std::byte{0} ? zeros + 1 : 0;
      ++at;
      const bool head = zeros == at - from && zeros >= kOffsetZeros && at % kSectorBytes == 0;
      const bool tail = at == to && at % kSectorBytes > 1 && at % kSectorBytes <= zeros;
      if (zeros >= kHoleBytes || head || tail) return true;
    }
  }
  return false;
}

Result<bool> is_incomplete_batch(File& file, std::int64_t at) {
  TRY_ASSIGN(const FileStat st, file.stat());
  if (st.size - at < kHeaderSize) return true;
  TRY_ASSIGN(const auto header, damaged_header(file, at));
  if (!header || at + header->size() <= st.size) return false;
  // If the CRC matches what is there, the length field is what is damaged.
  RunningCrc crc(file, at + static_cast<std::int64_t>(batch_field::kAttributes));
  TRY_ASSIGN(const std::uint32_t actual, crc.upto(st.size));
  return actual != header->crc;
}

bool offset_grown(const std::shared_ptr<File>& file, const BatchHeader& header, std::int64_t end,
                  Offset due, Bytes ahead) {
  if (header.base_offset <= due) return false;
  const Offset next = header.next_offset();
  std::array<std::byte, kBatchHeaderBytes> raw{};
  if (ahead.size() < raw.size()) {
    const auto got = file->read_at(raw, end);
    if (!got || *got < raw.size()) return false;
    ahead = raw;
  }
  if (BatchHeader::decode(ahead.data()).base_offset >= next) return false;
  BatchReader reader(file, end, kBehindChunk);
  const auto behind = reader.next();
  if (!behind || *behind != BatchReader::Item::kBatch) return false;
  const BatchHeader lesser = reader.view().header;
  if (lesser.base_offset >= next || lesser.base_offset <= due + header.last_offset_delta)
    return false;
  // It may be that one whose offset is wrong: then what follows goes on behind this one.
  const auto after = reader.next();
  if (!after || *after != BatchReader::Item::kBatch) return true;
  const Offset third = reader.view().header.base_offset;
  return third < next || third == lesser.next_offset();
}

}  // namespace spool
