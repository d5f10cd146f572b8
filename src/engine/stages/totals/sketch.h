#pragma once
/// The states of --distinct and of percentiles. Each is exact up to 4,096 different values, and has
/// a bounded size. Its saved form depends only on the values that were added, and not on their
/// order, so neither a restart nor the merging of partitions changes a result.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace spool {

/// It lives in the bytes of a row, where a hash table of its items follows it.
///
/// - Values are kept as hashes. Beyond 4,096, they become the 32,768 registers of a
///   HyperLogLog, whose standard error is 0.6%.
/// - Numbers are kept in bins, each with a count and its greatest number. The numbers of a
///   bin differ only in their lowest `level_` bits, and the level is the lowest that needs at most
///   4,096 bins. So positive numbers within a factor of 10^9 keep at least 7 bits, which is 0.8%.
class [[gnu::packed]] Sketch {
 public:
  enum class Kind : std::uint8_t { kValues, kNumbers };

  /// Appends a sketch with room for one more item. It is a copy of `old`, unless that is null.
  static void append_with_room(Kind kind, const Sketch* old, std::string& out);
  [[nodiscard]] bool has_room(Kind kind) const;
  /// Returns its size with that of its items.
  [[nodiscard]] std::size_t bytes() const { return sizeof *this + capacity_; }

  /// These two need has_room().
  void add_value(std::string_view text);
  void add_number(double number);

  [[nodiscard]] std::int64_t distinct_values() const;
  /// Appends the least number that is not below `share` millionths of all, or null.
  void append_percentile(std::int64_t share, std::string& out) const;
  /// Appends the middle number, the mean of the middle two, or null.
  void append_median(std::string& out) const;
  [[nodiscard]] bool is_exact() const { return level_ == 0; }

  /// The saved form is the level, a blank, and the sorted items in base64.
  void save(Kind kind, std::string& out) const;
  [[nodiscard]] static bool load(Kind kind, std::string_view text, std::string& out);

 private:
  /// Appends a sketch of that level, with the items and with room for one more.
  template <class Item>
  static void append_table(std::span<const Item> items, std::uint8_t level, std::string& out);
  template <class Item>
  [[nodiscard]] std::span<Item> slots() const;
  /// Returns the slot that has the item with this key, or else the free one in which it belongs.
  template <class Item>
  [[nodiscard]] Item& slot_of(std::uint64_t key);
  template <class Item>
  [[nodiscard]] std::vector<Item> items() const;
  template <class Item>
  [[nodiscard]] std::vector<Item> sorted_items() const;
  void add_to_registers(std::uint64_t hash);
  void merge_bins();

  std::uint32_t capacity_ = 0;  ///< It counts bytes.
  std::uint32_t count_ = 0;     ///< It counts items, and stays at its maximum with registers.
  std::uint8_t level_ = 0;      ///< It is 0 as long as the sketch is exact.
};

}  // namespace spool
