#pragma once
/// A hash table from strings to strings, at about 40 bytes a row beyond those. It holds the states
/// of totals, and the rows of --lookup.

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace spool {

/// A row keeps its Id until it is erased, so a list of rows needs no copies of their keys. A view
/// is valid until its row changes. Several threads may read the table while none changes it.
class StringTable {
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
  /// The key must be new. Neither argument may point into the table.
  [[nodiscard]] Id add(std::string_view key, std::string_view value);
  void set_value(Id id, std::string_view value);
  /// Replaces the last byte of a value with `end`, in a time that on average depends only on `end`.
  void extend_value(Id id, std::string_view end);
  void erase(Id id);
  /// Frees the room of the erased rows. All other rows may get new ids.
  void shrink();

  [[nodiscard]] std::string_view key(Id id) const { return {rows_[id].key(), rows_[id].key_size}; }
  [[nodiscard]] std::string_view value(Id id) const {
    return {rows_[id].value(), rows_[id].value_size};
  }
  [[nodiscard]] char* edit_value(Id id) { return rows_[id].value(); }
  /// These eight bits belong to the caller, and are 0 at first.
  [[nodiscard]] unsigned flags(Id id) const {
    return static_cast<unsigned char>(rows_[id].bytes[0]);
  }
  void set_flags(Id id, unsigned flags) { rows_[id].bytes[0] = static_cast<char>(flags); }
  [[nodiscard]] std::vector<Id> ids() const;
  [[nodiscard]] std::size_t size() const { return rows_.size() - erased_.size(); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  /// Returns the memory that the table takes, with the allocator's share.
  [[nodiscard]] std::size_t bytes() const {
    return row_bytes_ + rows_.size() * sizeof(Row) + slots_.size() * sizeof(Slot);
  }

 private:
  struct Row {
    /// It has a byte of flags, the key and the value, or is null if the row is erased.
    std::unique_ptr<char[]> bytes;
    std::uint32_t key_size = 0;
    std::uint32_t value_size = 0;

    [[nodiscard]] char* key() const { return bytes.get() + 1; }
    [[nodiscard]] char* value() const { return key() + key_size; }
  };
  struct Slot {
    Id id = kNone;
    std::uint32_t hash = 0;
  };
  static constexpr std::size_t kSlotsMin = 4;

  /// Returns the slot that has the key, or else the free one in which it belongs.
  [[nodiscard]] std::size_t slot_of(std::string_view key, std::uint32_t hash) const;
  void double_slots();
  void allocate(Row& row, std::string_view key, std::string_view value);

  std::vector<Row> rows_;
  std::vector<Id> erased_;
  /// Linear probing. The size is a power of two, and at most three quarters are used.
  std::vector<Slot> slots_ = std::vector<Slot>(kSlotsMin);
  std::size_t row_bytes_ = 0;
};

}  // namespace spool
