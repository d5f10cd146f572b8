#include "engine/stages/totals/sketch.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <numbers>
#include <vector>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/encoding.h"
#include "base/text_file.h"
#include "format/jq/exact_number.h"

namespace spool {
namespace {

static_assert(std::endian::native == std::endian::little, "the items are saved as they stand");

// The key of an item is never 0, which marks a free slot.
struct [[gnu::packed]] SketchHash {
  std::uint64_t key;
};
struct [[gnu::packed]] SketchBin {
  std::uint64_t key;  ///< This is ordered_bits() of the bin's greatest number.
  std::uint64_t count;
};

constexpr std::uint32_t kSketchItemsMax = 4096;
constexpr int kRegisterBits = 15;  ///< So the registers fit into the place of the hashes.
constexpr std::uint32_t kRegisters = 1U << kRegisterBits;
constexpr int kRankMax = 64 - kRegisterBits + 1;
constexpr int kSketchLevelMax = 52;  ///< Only signs and exponents are left, which always fit.
constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63;

constexpr std::uint32_t item_bytes(Sketch::Kind kind) {
  return kind == Sketch::Kind::kValues ? sizeof(SketchHash) : sizeof(SketchBin);
}

/// Returns bits that are in the order of the numbers.
std::uint64_t ordered_bits(double number) {
  const auto bits = std::bit_cast<std::uint64_t>(number == 0 ? 0.0 : number);
  return (bits & kSignBit) != 0 ? ~bits : bits | kSignBit;
}
double number_of_ordered_bits(std::uint64_t bits) {
  return std::bit_cast<double>((bits & kSignBit) != 0 ? bits & ~kSignBit : ~bits);
}

/// A table is at most three quarters full.
constexpr bool holds_items(std::size_t slots, std::size_t count) {
  return count * 4 <= slots * 3;
}

std::uint64_t count_numbers(std::span<const SketchBin> bins) {
  std::uint64_t out = 0;
  for (const SketchBin bin : bins)
    out += bin.count;
  return out;
}

/// The least number of the sorted bins has the rank 1. There must be one.
double number_at_rank(std::span<const SketchBin> bins, std::uint64_t rank) {
  std::uint64_t passed = 0;
  for (const SketchBin bin : bins)
    if ((passed += bin.count) >= rank) return number_of_ordered_bits(bin.key);
  return number_of_ordered_bits(bins.back().key);
}

template <class Item>
std::span<const Item> items_in(std::string_view bytes) {
  return {reinterpret_cast<const Item*>(bytes.data()), bytes.size() / sizeof(Item)};
}

template <class Item>
void append_items_base64(std::span<const Item> items, std::string& out) {
  append_base64({reinterpret_cast<const char*>(items.data()), items.size_bytes()}, Padding::kPadded,
                out);
}

}  // namespace

template <class Item>
std::span<Item> Sketch::slots() const {
  return {reinterpret_cast<Item*>(const_cast<Sketch*>(this) + 1), capacity_ / sizeof(Item)};
}

template <class Item>
Item& Sketch::slot_of(std::uint64_t key) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  const auto all = slots<Item>();
  const std::uint64_t wanted = key >> level_;
  std::size_t at = wanted * kGoldenRatio >> (64 - std::countr_zero(all.size()));
  while (all[at].key != 0 && all[at].key >> level_ != wanted)
    at = (at + 1) & (all.size() - 1);
  return all[at];
}

template <class Item>
std::vector<Item> Sketch::items() const {
  std::vector<Item> out;
  out.reserve(count_);
  for (const Item item : slots<Item>())
    if (item.key != 0) out.push_back(item);
  return out;
}

template <class Item>
std::vector<Item> Sketch::sorted_items() const {
  std::vector<Item> out = items<Item>();
  std::ranges::sort(out, [](Item a, Item b) { return a.key < b.key; });
  return out;
}

template <class Item>
void Sketch::append_table(std::span<const Item> items, std::uint8_t level, std::string& out) {
  std::size_t slots = 2;
  while (!holds_items(slots, items.size() + 1))
    slots *= 2;
  const std::size_t begin = out.size();
  out.append(sizeof(Sketch) + slots * sizeof(Item), '\0');
  auto& sketch = *reinterpret_cast<Sketch*>(&out[begin]);
  sketch.capacity_ = static_cast<std::uint32_t>(slots * sizeof(Item));
  sketch.count_ = static_cast<std::uint32_t>(items.size());
  sketch.level_ = level;
  for (const Item item : items)
    sketch.slot_of<Item>(item.key) = item;
}

bool Sketch::has_room(Kind kind) const {
  return count_ == kSketchItemsMax || holds_items(capacity_ / item_bytes(kind), count_ + 1);
}

void Sketch::append_with_room(Kind kind, const Sketch* old, std::string& out) {
  static constexpr Sketch kEmpty;
  const Sketch& from = old != nullptr ? *old : kEmpty;
  if (from.has_room(kind)) {
    out.append(reinterpret_cast<const char*>(&from), from.bytes());
  } else if (kind == Kind::kValues) {
    append_table<SketchHash>(from.items<SketchHash>(), 0, out);
  } else {
    append_table<SketchBin>(from.items<SketchBin>(), from.level_, out);
  }
}

void Sketch::add_to_registers(std::uint64_t hash) {
  std::uint8_t& rank = slots<std::uint8_t>()[hash >> (64 - kRegisterBits)];
  const int own = std::min(std::countl_zero(hash << kRegisterBits) + 1, kRankMax);
  rank = std::max(rank, static_cast<std::uint8_t>(own));
}

void Sketch::add_value(std::string_view text) {
  const std::uint64_t hash = std::max<std::uint64_t>(XXH3_64bits(text.data(), text.size()), 1);
  if (level_ > 0) return add_to_registers(hash);
  auto& slot = slot_of<SketchHash>(hash);
  if (slot.key != 0) return;
  slot.key = hash;
  if (count_ < kSketchItemsMax) {
    count_ = count_ + 1;
    return;
  }
  const auto hashes = items<SketchHash>();
  std::ranges::fill(slots<SketchHash>(), SketchHash{});
  level_ = 1;
  for (const SketchHash other : hashes)
    add_to_registers(other.key);
}

/// This is the estimator of Ertl (2017), which needs no table of corrections.
std::int64_t Sketch::distinct_values() const {
  if (level_ == 0) return count_;
  std::array<double, kRankMax + 1> registers{};
  for (const std::uint8_t rank : slots<std::uint8_t>().first(kRegisters))
    ++registers[std::min<std::size_t>(rank, kRankMax)];
  double sum = 0;
  for (std::size_t rank = kRankMax; rank > 0; --rank)
    sum = (sum + registers[rank]) / 2;
  constexpr double kAll = kRegisters;
  double power = registers[0] / kAll;
  sum += registers[0];
  for (double weight = kAll; power > 0 && power < 1; weight *= 2)
    sum += weight * (power *= power);
  return std::max<std::int64_t>(std::llround(kAll * kAll / (2 * std::numbers::ln2 * sum)),
                                kSketchItemsMax + 1);
}

void Sketch::merge_bins() {
  const auto bins = items<SketchBin>();
  std::ranges::fill(slots<SketchBin>(), SketchBin{});
  level_ = static_cast<std::uint8_t>(level_ + 1);
  count_ = 0;
  for (const SketchBin bin : bins) {
    auto& slot = slot_of<SketchBin>(bin.key);
    if (slot.key == 0) count_ = count_ + 1;
    slot = {std::max(+slot.key, +bin.key), slot.count + bin.count};
  }
}

void Sketch::add_number(double number) {
  const std::uint64_t bits = ordered_bits(number);
  auto& slot = slot_of<SketchBin>(bits);
  if (slot.key == 0) count_ = count_ + 1;
  slot = {std::max(+slot.key, bits), slot.count + 1};
  while (count_ > kSketchItemsMax)
    merge_bins();
}

void Sketch::append_percentile(std::int64_t share, std::string& out) const {
  __extension__ using Wide = __int128;
  constexpr std::int64_t kWhole = 1'000'000;
  const auto bins = sorted_items<SketchBin>();
  const auto rank = (Wide{count_numbers(bins)} * share + kWhole - 1) / kWhole;
  out += bins.empty() ? "null"
                      : fmt::to_string(number_at_rank(bins, static_cast<std::uint64_t>(rank)));
}

void Sketch::append_median(std::string& out) const {
  if (count_ == 0) return append_percentile(0, out);
  // As decimals, so that the mean of 0.1 and 0.2 is 0.15.
  const auto bins = sorted_items<SketchBin>();
  const std::uint64_t count = count_numbers(bins);
  ExactNumber sum;
  for (const std::uint64_t rank : {(count + 1) / 2, count / 2 + 1}) {
    const double number = number_at_rank(bins, rank);
    ExactNumber term;
    sum.add(term.parse(fmt::to_string(number)) ? term : ExactNumber::approximately(number));
  }
  out += fmt::to_string(static_cast<double>(sum.value() / 2));
}

void Sketch::save(Kind kind, std::string& out) const {
  out.append(fmt::format_int(+level_).c_str()) += ' ';
  if (kind == Kind::kNumbers) return append_items_base64<SketchBin>(sorted_items<SketchBin>(), out);
  if (level_ == 0) return append_items_base64<SketchHash>(sorted_items<SketchHash>(), out);
  append_items_base64<char>(slots<char>().first(kRegisters), out);
}

bool Sketch::load(Kind kind, std::string_view text, std::string& out) {
  std::uint8_t level = 0;
  std::string items;
  if (!number(take_field(text), level) || !decode_base64(text, Padding::kPadded, items))
    return false;
  const std::size_t most = std::size_t{kSketchItemsMax} * item_bytes(kind);
  if (level > kSketchLevelMax || items.size() > most || items.size() % item_bytes(kind) != 0)
    return false;
  if (kind == Kind::kNumbers) {
    const auto bins = items_in<SketchBin>(items);
    if (std::ranges::any_of(bins, [](SketchBin bin) { return bin.key == 0; })) return false;
    append_table(bins, level, out);
  } else if (level == 0) {
    append_table(items_in<SketchHash>(items), 0, out);
  } else {
    if (items.size() != kRegisters) return false;
    Sketch head;
    head.capacity_ = kRegisters;
    head.count_ = kSketchItemsMax;
    head.level_ = level;
    out.append(reinterpret_cast<const char*>(&head), sizeof head) += items;
  }
  return true;
}

}  // namespace spool
