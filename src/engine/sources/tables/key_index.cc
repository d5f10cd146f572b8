#include "engine/sources/tables/key_index.h"

#include <utility>

#include <xxhash.h>

#include "runtime/process_limits.h"

namespace spool {

KeyHash::KeyHash(std::string_view key) {
  const XXH128_hash_t hash = XXH3_128bits(key.data(), key.size());
  low = hash.low64;
  high = static_cast<std::uint32_t>(hash.high64);
  share = static_cast<std::uint32_t>(hash.high64 >> 32);
}

KeyIndex::Entry& KeyIndex::slot_of(std::uint64_t low, std::uint32_t high) {
  for (std::size_t at = low;; ++at) {
    Entry& entry = entries_[at & (entries_.size() - 1)];
    if (!entry.is_used || (entry.low == low && entry.high == high)) return entry;
  }
}

KeyIndex::Entry* KeyIndex::find(const KeyHash& key) {
  Entry& entry = slot_of(key.low, key.high);
  return entry.is_used ? &entry : nullptr;
}

KeyIndex::Entry& KeyIndex::add(const KeyHash& key) {
  if (!is_full_ && size_ >= entries_.size() / 5 * 4) {
    static const std::size_t bytes_max = usable_memory() / 2;
    // The old entries and twice as many new ones exist at the same time.
    is_full_ = 3 * entries_.size() * sizeof(Entry) > bytes_max;
    if (!is_full_)
      for (const Entry& old : std::exchange(entries_, std::vector<Entry>(2 * entries_.size())))
        if (old.is_used) slot_of(old.low, old.high) = old;
  }
  Entry& entry = slot_of(key.low, key.high);
  if (entry.is_used) return entry;
  ++size_;
  return entry = {key.low, key.high, true};
}

}  // namespace spool
