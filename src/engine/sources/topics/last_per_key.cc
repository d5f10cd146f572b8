#include "engine/sources/topics/last_per_key.h"

#include <algorithm>
#include <deque>

#define XXH_INLINE_ALL
#include <fmt/format.h>
#include <xxhash.h>

#include "backend/signals.h"

namespace spool {
namespace {

/// The newest record of one key so far.
struct KeyEntry {
  XXH128_hash_t hash{};
  Offset offset;
  TimestampMs timestamp;
  std::int32_t reader = -1;  ///< This is the index of the record's reader, or -1 for a new key.
  bool deleted = false;      ///< The record is a tombstone.
};

/// A hash table of KeyEntry. It uses open addressing with slots that only hold indexes, so growing
/// does not copy the entries.
class KeyTable {
 public:
  KeyEntry& at(std::string_view key) {
    if (entries_.size() * 2 >= slots_.size()) grow();
    const XXH128_hash_t hash = XXH3_128bits(key.data(), key.size());
    std::uint32_t& slot = slot_of(hash);
    if (slot != 0) return entries_[slot - 1];
    entries_.emplace_back().hash = hash;
    slot = static_cast<std::uint32_t>(entries_.size());
    return entries_.back();
  }
  [[nodiscard]] std::deque<KeyEntry> take_entries() {
    slots_ = std::vector<std::uint32_t>();
    return std::move(entries_);
  }

 private:
  std::uint32_t& slot_of(const XXH128_hash_t& hash) {
    for (std::size_t i = hash.low64;; ++i) {
      std::uint32_t& slot = slots_[i & (slots_.size() - 1)];
      if (slot == 0 || XXH128_isEqual(entries_[slot - 1].hash, hash) != 0) return slot;
    }
  }
  void grow() {
    if (entries_.size() > INT32_MAX) throw std::bad_alloc();
    const std::size_t size = std::max<std::size_t>(slots_.size() * 2, 1024);
    slots_ = std::vector<std::uint32_t>();
    slots_.resize(size);
    std::uint32_t number = 0;
    for (const KeyEntry& entry : entries_)
      slot_of(entry.hash) = ++number;
  }

  std::deque<KeyEntry> entries_;
  std::vector<std::uint32_t> slots_;  ///< Each is an index into `entries_` plus 1, or 0 if free.
};

}  // namespace

Result<void> LastPerKey::skip_keyless(const PartitionReader& reader) {
  counters_.count_read();
  return counters_.skip(RecordCounters::Cause::kKeyless,
                        {Errc::kInvalid, 0,
                         fmt::format("{} offset {}: --last-per-key: the record has no key",
                                     reader.name(), reader.record().offset.value())});
}

Result<void> LastPerKey::scan(const std::vector<PartitionReader*>& readers,
                              const RecordFilter& filter, bool raw_keys,
                              std::optional<CompactionRaceCheck> race) {
  KeyTable table;
  std::int64_t unselected = 0;
  std::int64_t keyless = 0;
  const auto scan_partition = [&](PartitionReader* reader, std::int32_t number) -> Result<void> {
    const Offset end = std::exchange(reader->end, reader->fetcher->last_stable);
    TRY(reader->open(reader->start, Access::kMerged, 1));
    for (;;) {
      TRY_ASSIGN(const bool got, reader->next());
      if (!got) break;
      if (reader->between_batches() && pending_signal() != 0)
        return fail(Errc::kCancelled, "cancelled");
      const RecordView& record = reader->record();
      if (!record.key) {
        ++keyless;
        TRY(skip_keyless(*reader));
        continue;
      }
      ++unselected;
      if (!filter.wants_time(record) || (raw_keys && !filter.wants_key(record))) continue;
      KeyEntry& entry = table.at(*record.key);
      if (entry.reader < 0 || entry.reader == number || record.timestamp >= entry.timestamp)
        entry = {entry.hash, record.offset, record.timestamp, number, !record.value};
    }
    partitions_[reader].end = reader->start = std::max(reader->start, reader->position());
    reader->close();
    reader->end = end;
    return {};
  };
  for (PartitionReader* reader : readers)
    if (race) race->add(*reader);
  for (bool has_more = true; has_more;) {
    for (PartitionReader* reader : readers)
      reader->fetcher->expect(reader->start, std::min(reader->until, reader->fetcher->last_stable),
                              Access::kScan);
    for (std::int32_t number = 0; PartitionReader* reader : readers)
      TRY(scan_partition(reader, number++));
    if (!race) break;
    TRY_ASSIGN(const auto extended, race->read_on(unselected + keyless));
    has_more = !extended.empty();
  }
  for (std::deque<KeyEntry> entries = table.take_entries(); !entries.empty(); entries.pop_back())
    if (const KeyEntry& entry = entries.back(); !entry.deleted)
      partitions_[readers[static_cast<std::size_t>(entry.reader)]].offsets.push_back(entry.offset);
  for (PartitionReader* reader : readers) {
    std::vector<Offset>& offsets = partitions_[reader].offsets;
    std::ranges::sort(offsets);
    if (!offsets.empty()) reader->start = offsets.front();
    unselected -= std::ssize(offsets);
  }
  counters_.count_read(unselected);
  counters_.filter(unselected);
  return {};
}

Result<bool> LastPerKey::selects(const PartitionReader& reader, bool scanned, Offset& counted) {
  const RecordView& record = reader.record();
  const auto found = scanned ? partitions_.find(&reader) : partitions_.end();
  if (found == partitions_.end() || record.offset >= found->second.end) {
    if (!record.key && record.offset >= counted) {
      TRY(skip_keyless(reader));
      counted = record.offset + 1;
    }
    return record.key.has_value();
  }
  ScanResult& c = found->second;
  if (c.next > 0 && record.offset <= c.offsets[c.next - 1])  // --stream reads records again.
    return std::ranges::binary_search(c.offsets, record.offset);
  for (; c.next < c.offsets.size() && c.offsets[c.next] <= record.offset; ++c.next)
    if (c.offsets[c.next] == record.offset) {
      ++c.next;
      ++c.selected;
      return true;
    }
  return false;
}

bool LastPerKey::has_chosen(const PartitionReader& reader) const {
  return std::ranges::binary_search(partitions_.at(&reader).offsets, reader.record().offset);
}

std::int64_t LastPerKey::missed() const {
  std::size_t sum = 0;
  for (const auto& [reader, c] : partitions_)
    sum += c.offsets.size() - c.selected;
  return static_cast<std::int64_t>(sum);
}

}  // namespace spool
