#include "log/compaction/key_map.h"

#include <algorithm>
#include <limits>

#include <xxhash.h>

namespace spool {

namespace {

constexpr std::size_t kSlotBytes = 16 + sizeof(std::uint32_t);
constexpr std::size_t kSlotsMin = 16;

/// Five of four slots: fuller, look-ups of what is not there take long.
constexpr std::size_t slots_for(std::size_t keys) {
  return keys + keys / 4 + 1;
}

}  // namespace

KeyMap::KeyMap(std::size_t bytes, std::int64_t keys_wanted)
    : slots_(std::max(bytes / kSlotBytes, kSlotsMin)) {
  const auto wanted = static_cast<std::size_t>(std::max<std::int64_t>(keys_wanted, 1));
  if (wanted < slots_) slots_ = std::clamp(slots_for(wanted), kSlotsMin, slots_);
  size_max_ = slots_ * 4 / 5;
  hashes_ = std::make_unique_for_overwrite<Hash[]>(slots_);
  offsets_ = std::make_unique<std::uint32_t[]>(slots_);
}

void KeyMap::clear(Offset origin) {
  std::fill_n(offsets_.get(), slots_, 0U);
  size_ = 0;
  origin_ = origin;
}

KeyMap::Hash KeyMap::hash_of(std::string_view key) {
  const XXH128_hash_t h = XXH3_128bits(key.data(), key.size());
  return {h.low64, h.high64};
}

std::size_t KeyMap::place_of(const Hash& hash) const {
  __extension__ using Wide = unsigned __int128;
  auto at = static_cast<std::size_t>(static_cast<Wide>(hash.low) * slots_ >> 64);
  while (offsets_[at] != 0 && !(hashes_[at] == hash))
    at = at + 1 == slots_ ? 0 : at + 1;
  return at;
}

bool KeyMap::put(std::string_view key, Offset offset) {
  const std::int64_t far = offset - origin_ + 1;
  if (far < 1 || far > std::numeric_limits<std::uint32_t>::max()) return false;
  const Hash hash = hash_of(key);
  const std::size_t at = place_of(hash);
  if (offsets_[at] == 0) {
    if (size_ == size_max_) return false;
    ++size_;
    hashes_[at] = hash;
  }
  offsets_[at] = static_cast<std::uint32_t>(far);
  return true;
}

std::optional<Offset> KeyMap::find(std::string_view key) const {
  if (size_ == 0) return std::nullopt;
  const std::size_t at = place_of(hash_of(key));
  if (offsets_[at] == 0) return std::nullopt;
  return origin_ + (std::int64_t{offsets_[at]} - 1);
}

}  // namespace spool
