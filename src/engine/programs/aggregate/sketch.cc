#include "engine/programs/aggregate/sketch.h"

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

struct [[gnu::packed]] SketchHash {
  std::uint64_t value;
};
struct [[gnu::packed]] SketchBin {
  std::uint64_t greatest;  ///< This is a result of ordered_bits().
  std::uint64_t count;
};

constexpr std::uint32_t kSketchItemsMax = 4096;
constexpr int kRegisterBits = 15;  ///< So the registers take the place of the hashes.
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

}  // namespace

template <class Item>
std::span<Item> Sketch::items() const {
  return {reinterpret_cast<Item*>(const_cast<Sketch*>(this) + 1), used_ / sizeof(Item)};
}

template <class Item>
void Sketch::insert(Item* at, Item item) {
  Item* const end = std::to_address(items<Item>().end());
  std::copy_backward(at, end, end + 1);
  *at = item;
  used_ = used_ + std::uint32_t{sizeof item};
}

bool Sketch::has_room(Kind kind) const {
  return used_ < capacity_ || capacity_ == kSketchItemsMax * item_bytes(kind);
}

void Sketch::append_with_room(Kind kind, const Sketch* old, std::string& out) {
  Sketch head = old != nullptr ? *old : Sketch();
  if (!head.has_room(kind)) head.capacity_ = std::bit_ceil(head.used_ + item_bytes(kind));
  out.append(reinterpret_cast<const char*>(&head), sizeof head);
  if (old != nullptr) out.append(old->items<char>().data(), head.used_);
  out.append(head.capacity_ - head.used_, '\0');
}

void Sketch::add_to_registers(std::uint64_t hash) {
  std::uint8_t& rank = items<std::uint8_t>()[hash >> (64 - kRegisterBits)];
  const int own = std::min(std::countl_zero(hash << kRegisterBits) + 1, kRankMax);
  rank = std::max(rank, static_cast<std::uint8_t>(own));
}

void Sketch::add_value(std::string_view text) {
  const std::uint64_t hash = XXH3_64bits(text.data(), text.size());
  if (level_ > 0) return add_to_registers(hash);
  const auto hashes = items<SketchHash>();
  const auto at = std::ranges::partition_point(hashes, [&](auto h) { return h.value < hash; });
  if (at != hashes.end() && at->value == hash) return;
  if (hashes.size() < kSketchItemsMax) return insert(std::to_address(at), {hash});
  const std::vector<SketchHash> earlier(hashes.begin(), hashes.end());
  std::ranges::fill(hashes, SketchHash{0});
  level_ = 1;
  for (const SketchHash other : earlier)
    add_to_registers(other.value);
  add_to_registers(hash);
}

/// This is the estimator of Ertl (2017), which needs no table of corrections.
std::int64_t Sketch::distinct_values() const {
  if (level_ == 0) return std::ssize(items<SketchHash>());
  std::array<double, kRankMax + 1> registers{};
  for (const std::uint8_t rank : items<std::uint8_t>())
    ++registers[std::min<std::size_t>(rank, kRankMax)];
  double sum = 0;
  for (std::size_t rank = kRankMax; rank > 0; --rank)
    sum = (sum + registers[rank]) / 2;
  constexpr double kAll = 1 << kRegisterBits;
  double power = registers[0] / kAll;
  sum += registers[0];
  for (double weight = kAll; power > 0 && power < 1; weight *= 2)
    sum += weight * (power *= power);
  return std::max<std::int64_t>(std::llround(kAll * kAll / (2 * std::numbers::ln2 * sum)),
                                kSketchItemsMax + 1);
}

void Sketch::merge_bins() {
  ++level_;
  const auto bins = items<SketchBin>();
  std::size_t last = 0;
  for (const SketchBin bin : bins.subspan(1)) {
    const bool joins = bin.greatest >> level_ == bins[last].greatest >> level_;
    const std::uint64_t count = bin.count + (joins ? bins[last].count : 0);
    bins[joins ? last : ++last] = {bin.greatest, count};
  }
  used_ = static_cast<std::uint32_t>((last + 1) * sizeof(SketchBin));
}

void Sketch::add_number(double number) {
  for (const std::uint64_t bits = ordered_bits(number);; merge_bins()) {
    const auto bins = items<SketchBin>();
    const auto at = std::ranges::partition_point(
        bins, [&](auto bin) { return bin.greatest >> level_ < bits >> level_; });
    if (at != bins.end() && at->greatest >> level_ == bits >> level_) {
      *at = {std::max(+at->greatest, bits), at->count + 1};
      return;
    }
    if (bins.size() < kSketchItemsMax) return insert(std::to_address(at), {bits, 1});
  }
}

std::uint64_t Sketch::count_numbers() const {
  std::uint64_t out = 0;
  for (const SketchBin bin : items<SketchBin>())
    out += bin.count;
  return out;
}

/// The least number has the rank 1. There must be one.
double Sketch::number_at(std::uint64_t rank) const {
  std::uint64_t passed = 0;
  for (const SketchBin bin : items<SketchBin>())
    if ((passed += bin.count) >= rank) return number_of_ordered_bits(bin.greatest);
  return number_of_ordered_bits(items<SketchBin>().back().greatest);
}

void Sketch::append_percentile(std::int64_t share, std::string& out) const {
  __extension__ using Wide = __int128;
  constexpr std::int64_t kWhole = 1'000'000;
  const auto rank = (Wide{count_numbers()} * share + kWhole - 1) / kWhole;
  out += used_ == 0 ? "null" : fmt::to_string(number_at(static_cast<std::uint64_t>(rank)));
}

void Sketch::append_median(std::string& out) const {
  if (used_ == 0) return append_percentile(0, out);
  // As decimals, so that the mean of 0.1 and 0.2 is 0.15.
  const std::uint64_t count = count_numbers();
  ExactNumber sum;
  for (const std::uint64_t rank : {(count + 1) / 2, count / 2 + 1}) {
    const double number = number_at(rank);
    ExactNumber term;
    sum.add(term.parse(fmt::to_string(number)) ? term : ExactNumber::approximately(number));
  }
  out += fmt::to_string(static_cast<double>(sum.value() / 2));
}

void Sketch::save(std::string& out) const {
  out.append(fmt::format_int(+level_).c_str()) += ' ';
  append_base64({items<char>().data(), used_}, Padding::kPadded, out);
}

bool Sketch::load(Kind kind, std::string_view text, std::string& out) {
  std::uint8_t level = 0;
  std::string items;
  if (!number(take_field(text), level) || !decode_base64(text, Padding::kPadded, items))
    return false;
  const std::size_t most = kSketchItemsMax * item_bytes(kind);
  if (level > kSketchLevelMax || items.size() > most || items.size() % item_bytes(kind) != 0 ||
      (kind == Kind::kValues && level > 0 && items.size() != most))
    return false;
  Sketch head;
  head.level_ = level;
  head.capacity_ = head.used_ = static_cast<std::uint32_t>(items.size());
  out.append(reinterpret_cast<const char*>(&head), sizeof head) += items;
  return true;
}

}  // namespace spool
