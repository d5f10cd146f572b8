#pragma once
/// A hash table from the keys of one window to their states, at about 40 bytes a row beyond those.

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace spool {

/// A row keeps its Id until it is erased, so a list of rows needs no copies of their keys. A view
/// is valid until its row changes. The class is not thread-safe.
class StateTable {
 public:
  using Id = std::uint32_t;
  static constexpr Id kNone = UINT32_MAX;

  [[nodiscard]] static std::uint32_t hash_of(std::string_view key);
  /// `guess` is tried first, and may be any number.
  [[nodiscard]] Id find(std::string_view wanted, Id guess = kNone) const {
    if (guess < rows_.size() && rows_[guess].bytes && key(guess) == wanted) return guess;
    return slots_[slot_of(wanted, hash_of(wanted))].id;
  }
  /// A search reads a slot, a row and its bytes. Call these in turn, with other work between them.
  /// The second returns a guess for find().
  void prefetch_slot(std::uint32_t hash) const {
    __builtin_prefetch(&slots_[hash & (slots_.size() - 1)]);
  }
  [[nodiscard]] Id prefetch_row(std::uint32_t hash) const;
  void prefetch_bytes(Id guess) const;
  /// The key must be new, and shorter than 16 MiB. Neither argument may point into the table.
  [[nodiscard]] Id add(std::string_view key, std::string_view state);
  void set_state(Id id, std::string_view state);
  /// Replaces the last byte of a state with `end`, in a time that on average depends only on `end`.
  void extend_state(Id id, std::string_view end);
  void erase(Id id);

  [[nodiscard]] std::string_view key(Id id) const {
    return {rows_[id].bytes.get(), rows_[id].key_size};
  }
  [[nodiscard]] std::string_view state(Id id) const {
    return {rows_[id].bytes.get() + rows_[id].key_size, rows_[id].state_size};
  }
  [[nodiscard]] char* edit_state(Id id) { return rows_[id].bytes.get() + rows_[id].key_size; }
  /// These eight bits belong to the caller, and are 0 at first.
  [[nodiscard]] unsigned flags(Id id) const { return rows_[id].flags; }
  void set_flags(Id id, unsigned flags) { rows_[id].flags = flags & 0xffU; }
  [[nodiscard]] std::vector<Id> ids() const;
  [[nodiscard]] bool empty() const { return erased_.size() == rows_.size(); }
  /// Returns the memory that the table takes, with the allocator's share.
  [[nodiscard]] std::size_t bytes() const {
    return row_bytes_ + rows_.size() * sizeof(Row) + slots_.size() * sizeof(Slot);
  }

 private:
  struct Row {
    std::unique_ptr<char[]> bytes;  ///< It has the key and then the state, or is null if erased.
    std::uint32_t state_size = 0;
    std::uint32_t key_size : 24 = 0;
    std::uint32_t flags : 8 = 0;
  };
  struct Slot {
    Id id = kNone;
    std::uint32_t hash = 0;
  };
  static constexpr std::size_t kSlotsMin = 4;

  /// Returns the slot that has the key, or else the free one in which it belongs.
  [[nodiscard]] std::size_t slot_of(std::string_view key, std::uint32_t hash) const;
  void double_slots();
  void allocate(Row& row, std::string_view key, std::string_view state);

  std::vector<Row> rows_;
  std::vector<Id> erased_;
  /// Linear probing. The size is a power of two, and at most three quarters are used.
  std::vector<Slot> slots_ = std::vector<Slot>(kSlotsMin);
  std::size_t row_bytes_ = 0;
};

}  // namespace spool
