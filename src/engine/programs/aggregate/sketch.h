#pragma once
/// The states of --distinct and of percentiles. Each is exact up to 4,096 different values, and has
/// a bounded size. Its bytes depend only on the values that were added, and not on their order, so
/// neither a restart nor the merging of partitions changes a result.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace spool {

/// It lives in the bytes of a row, where its items follow it.
///
/// - Values are kept as sorted hashes. Beyond 4,096, they become the 32,768 registers of a
///   HyperLogLog, whose standard error is 0.6%.
/// - Numbers are kept in sorted bins, each with a count and its greatest number. The numbers of a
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

  /// The saved form is the level, a blank, and the items in base64.
  void save(std::string& out) const;
  [[nodiscard]] static bool load(Kind kind, std::string_view text, std::string& out);

 private:
  template <class Item>
  [[nodiscard]] std::span<Item> items() const;
  template <class Item>
  void insert(Item* at, Item item);
  void add_to_registers(std::uint64_t hash);
  void merge_bins();
  [[nodiscard]] std::uint64_t count_numbers() const;
  [[nodiscard]] double number_at(std::uint64_t rank) const;

  std::uint32_t capacity_ = 0;  ///< Both count bytes.
  std::uint32_t used_ = 0;
  std::uint8_t level_ = 0;  ///< It is 0 as long as the sketch is exact.
};

}  // namespace spool
