#include "format/string_table.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>

#include <xxhash.h>

#include "base/check.h"

namespace spool {
namespace {

constexpr std::size_t kBlockHeaderBytes = 8;

/// glibc rounds the sum of a block and its header up to a multiple of 16. A row may use all of it.
/// A large block has up to a sixteenth to spare, so that a growing value is seldom copied.
std::size_t block_bytes(std::size_t key_and_value) {
  constexpr std::size_t kAlignment = 16;
  const std::size_t used = 1 + key_and_value;
  const std::size_t step = std::max(kAlignment, std::bit_floor(used) / 16);
  return (kBlockHeaderBytes + used + step - 1) & ~(step - 1);
}

}  // namespace

std::uint32_t StringTable::hash_of(std::string_view key) {
  return static_cast<std::uint32_t>(XXH3_64bits(key.data(), key.size()));
}

std::size_t StringTable::slot_of(std::string_view wanted, std::uint32_t hash) const {
  for (std::size_t at = hash;; ++at) {
    at &= slots_.size() - 1;
    const Slot& slot = slots_[at];
    if (slot.id == kNone || (slot.hash == hash && key(slot.id) == wanted)) return at;
  }
}

StringTable::Id StringTable::prefetch_row(std::uint32_t hash) const {
  for (std::size_t at = hash;; ++at) {
    const Slot& slot = slots_[at & (slots_.size() - 1)];
    if (slot.id == kNone) return kNone;
    if (slot.hash != hash) continue;
    __builtin_prefetch(&rows_[slot.id]);
    return slot.id;
  }
}

void StringTable::prefetch_bytes(Id guess) const {
  constexpr std::size_t kCacheLine = 64;
  if (guess >= rows_.size()) return;
  const Row& row = rows_[guess];
  const std::size_t size = std::size_t{row.key_size} + row.value_size;
  for (const std::size_t lines : {0U, 1U, 2U})
    __builtin_prefetch(row.bytes.get() + std::min(size, lines * kCacheLine));
}

void StringTable::double_slots() {
  for (const Slot& old : std::exchange(slots_, std::vector<Slot>(2 * slots_.size())))
    if (old.id != kNone) slots_[slot_of(key(old.id), old.hash)] = old;
}

void StringTable::allocate(Row& row, std::string_view row_key, std::string_view row_value) {
  const std::size_t block = block_bytes(row_key.size() + row_value.size());
  auto bytes = std::make_unique_for_overwrite<char[]>(block - kBlockHeaderBytes);
  bytes[0] = row.bytes ? row.bytes[0] : '\0';
  row_key.copy(bytes.get() + 1, row_key.size());
  row_value.copy(bytes.get() + 1 + row_key.size(), row_value.size());
  if (row.bytes) row_bytes_ -= block_bytes(row.key_size + row.value_size);
  row_bytes_ += block;
  row.bytes = std::move(bytes);
  row.key_size = static_cast<std::uint32_t>(row_key.size());
  row.value_size = static_cast<std::uint32_t>(row_value.size());
}

StringTable::Id StringTable::add(std::string_view new_key, std::string_view new_value) {
  if (erased_.empty()) {
    if (4 * (rows_.size() + 1) > 3 * slots_.size()) double_slots();
    CHECK(rows_.size() < kNone);
    erased_.push_back(static_cast<Id>(rows_.size()));
    rows_.emplace_back();
  }
  const std::uint32_t hash = hash_of(new_key);
  Slot& slot = slots_[slot_of(new_key, hash)];
  CHECK(slot.id == kNone);
  slot = {erased_.back(), hash};
  erased_.pop_back();
  allocate(rows_[slot.id], new_key, new_value);
  return slot.id;
}

void StringTable::set_value(Id id, std::string_view new_value) {
  Row& row = rows_[id];
  if (block_bytes(row.key_size + new_value.size()) != block_bytes(row.key_size + row.value_size))
    return allocate(row, key(id), new_value);
  row.value_size = static_cast<std::uint32_t>(new_value.size());
  if (!new_value.empty()) std::memmove(row.value(), new_value.data(), new_value.size());
}

void StringTable::extend_value(Id id, std::string_view end) {
  Row& row = rows_[id];
  const std::size_t kept = row.value_size - 1;
  if (block_bytes(row.key_size + kept + end.size()) != block_bytes(row.key_size + row.value_size))
    return allocate(row, key(id), std::string(value(id).substr(0, kept)).append(end));
  end.copy(edit_value(id) + kept, end.size());
  row.value_size = static_cast<std::uint32_t>(kept + end.size());
}

void StringTable::erase(Id id) {
  const std::size_t mask = slots_.size() - 1;
  std::size_t gap = slot_of(key(id), hash_of(key(id)));
  // A search ends at a free slot, so each later row that may be in the gap moves there.
  for (std::size_t at = (gap + 1) & mask; slots_[at].id != kNone; at = (at + 1) & mask)
    if (((at - slots_[at].hash) & mask) >= ((at - gap) & mask))
      slots_[std::exchange(gap, at)] = slots_[at];
  slots_[gap] = {};
  row_bytes_ -= block_bytes(rows_[id].key_size + rows_[id].value_size);
  rows_[id] = {};
  erased_.push_back(id);
}

void StringTable::shrink() {
  std::erase_if(rows_, [](const Row& row) { return !row.bytes; });
  rows_.shrink_to_fit();
  erased_ = std::vector<Id>();
  slots_ = std::vector<Slot>(std::bit_ceil(std::max(kSlotsMin, size() + size() / 2)));
  for (Id id = 0; id < rows_.size(); ++id) {
    const std::uint32_t hash = hash_of(key(id));
    slots_[slot_of(key(id), hash)] = {id, hash};
  }
}

std::vector<StringTable::Id> StringTable::ids() const {
  std::vector<Id> out;
  for (Id id = 0; id < rows_.size(); ++id)
    if (rows_[id].bytes) out.push_back(id);
  return out;
}

}  // namespace spool
