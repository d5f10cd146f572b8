#include "engine/stages/totals/state_table.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>

#include <xxhash.h>

#include "base/check.h"

namespace spool {
namespace {

constexpr std::uint32_t kKeySizeMask = 0xffffff;
constexpr std::size_t kBlockHeaderBytes = 8;

/// glibc rounds the sum of a block and its header up to a multiple of 16. A row may use all of it.
/// A large block has up to a sixteenth to spare, so that a growing state is seldom copied.
std::size_t block_bytes(std::size_t used) {
  constexpr std::size_t kAlignment = 16;
  const std::size_t step = std::max(kAlignment, std::bit_floor(used) / 16);
  return (kBlockHeaderBytes + used + step - 1) & ~(step - 1);
}

}  // namespace

std::uint32_t StateTable::hash_of(std::string_view key) {
  return static_cast<std::uint32_t>(XXH3_64bits(key.data(), key.size()));
}

std::size_t StateTable::slot_of(std::string_view wanted, std::uint32_t hash) const {
  for (std::size_t at = hash;; ++at) {
    at &= slots_.size() - 1;
    const Slot& slot = slots_[at];
    if (slot.id == kNone || (slot.hash == hash && key(slot.id) == wanted)) return at;
  }
}

StateTable::Id StateTable::prefetch_row(std::uint32_t hash) const {
  for (std::size_t at = hash;; ++at) {
    const Slot& slot = slots_[at & (slots_.size() - 1)];
    if (slot.id == kNone) return kNone;
    if (slot.hash != hash) continue;
    __builtin_prefetch(&rows_[slot.id]);
    return slot.id;
  }
}

void StateTable::prefetch_bytes(Id guess) const {
  constexpr std::size_t kCacheLine = 64;
  if (guess >= rows_.size()) return;
  const Row& row = rows_[guess];
  __builtin_prefetch(row.bytes.get(), 1);
  __builtin_prefetch(
      row.bytes.get() + std::min<std::size_t>(row.key_size + row.state_size, kCacheLine), 1);
}

void StateTable::double_slots() {
  for (const Slot& old : std::exchange(slots_, std::vector<Slot>(2 * slots_.size())))
    if (old.id != kNone) slots_[slot_of(key(old.id), old.hash)] = old;
}

void StateTable::allocate(Row& row, std::string_view row_key, std::string_view row_state) {
  CHECK(row_key.size() <= kKeySizeMask);
  const std::size_t block = block_bytes(row_key.size() + row_state.size());
  auto bytes = std::make_unique_for_overwrite<char[]>(block - kBlockHeaderBytes);
  row_key.copy(bytes.get(), row_key.size());
  row_state.copy(bytes.get() + row_key.size(), row_state.size());
  if (row.bytes) row_bytes_ -= block_bytes(row.key_size + row.state_size);
  row_bytes_ += block;
  row.bytes = std::move(bytes);
  row.key_size = row_key.size() & kKeySizeMask;
  row.state_size = static_cast<std::uint32_t>(row_state.size());
}

StateTable::Id StateTable::add(std::string_view new_key, std::string_view new_state) {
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
  allocate(rows_[slot.id], new_key, new_state);
  return slot.id;
}

void StateTable::set_state(Id id, std::string_view new_state) {
  Row& row = rows_[id];
  if (block_bytes(row.key_size + new_state.size()) != block_bytes(row.key_size + row.state_size))
    return allocate(row, key(id), new_state);
  row.state_size = static_cast<std::uint32_t>(new_state.size());
  if (!new_state.empty())
    std::memmove(row.bytes.get() + row.key_size, new_state.data(), new_state.size());
}

void StateTable::extend_state(Id id, std::string_view end) {
  Row& row = rows_[id];
  const std::size_t kept = row.state_size - 1;
  if (block_bytes(row.key_size + kept + end.size()) != block_bytes(row.key_size + row.state_size))
    return allocate(row, key(id), std::string(state(id).substr(0, kept)).append(end));
  end.copy(edit_state(id) + kept, end.size());
  row.state_size = static_cast<std::uint32_t>(kept + end.size());
}

void StateTable::erase(Id id) {
  const std::size_t mask = slots_.size() - 1;
  std::size_t gap = slot_of(key(id), hash_of(key(id)));
  // A search ends at a free slot, so each later row that may be in the gap moves there.
  for (std::size_t at = (gap + 1) & mask; slots_[at].id != kNone; at = (at + 1) & mask)
    if (((at - slots_[at].hash) & mask) >= ((at - gap) & mask))
      slots_[std::exchange(gap, at)] = slots_[at];
  slots_[gap] = {};
  row_bytes_ -= block_bytes(rows_[id].key_size + rows_[id].state_size);
  rows_[id] = {};
  erased_.push_back(id);
}

std::vector<StateTable::Id> StateTable::ids() const {
  std::vector<Id> out;
  for (Id id = 0; id < rows_.size(); ++id)
    if (rows_[id].bytes) out.push_back(id);
  return out;
}

}  // namespace spool
