#include "engine/stages/results/result_partition.h"

#include <algorithm>
#include <utility>

#include <xxhash.h>

namespace spool {
namespace {

constexpr int kPartitionBits = 20;
constexpr std::uint64_t kPartitionMask = (std::uint64_t{1} << kPartitionBits) - 1;
constexpr std::size_t kKeySlotsMin = 4;

std::uint64_t entry_of_key(std::string_view key) {
  return (XXH3_64bits(key.data(), key.size()) | std::uint64_t{1} << 63) & ~kPartitionMask;
}

}  // namespace

std::optional<PartitionId> result_partition(const ResultRoute& route,
                                            const PartitioningFacts& result) {
  using Copies = ResultRoute::Copies;
  if (!result.input) return result.named;
  const bool exists = std::ranges::binary_search(route.topic->info().partitions, *result.input);
  const PartitionId like_input =
      exists ? *result.input : route.topic->partition_like(*result.input);
  if (route.copies == Copies::kPinned) return like_input;
  if (result.named && result.named != result.input) return result.named;
  const bool copy_stays = exists && route.copies == Copies::kKeepPartition;
  const bool stays = result.has_key ? result.same_key && !result.new_key && copy_stays
                                    : result.same_key || result.named || !route.spreads;
  return stays ? std::optional(like_input) : std::nullopt;
}

void advise_of_named_partitions(const TopicProducer& topic, const JobAdvice& advice) {
  if (!topic.obeys_named_partitions() || topic.partition_count() == 1) return;
  advice.give(
      "named-partitions",
      "records keep the partition that the input names, so a key of --key-from may be in several",
      {"to partition by the new key, add --partitioner murmur2"});
}

void InputKeys::insert(std::uint64_t entry) {
  const std::size_t mask = slots_.size() - 1;
  std::size_t at = entry >> kPartitionBits & mask;
  while (slots_[at] != 0 && slots_[at] != entry)
    at = (at + 1) & mask;
  if (std::exchange(slots_[at], entry) == 0) ++used_;
}

void InputKeys::add(std::optional<PartitionId> partition,
                    const std::optional<std::string_view>& key) {
  if (!partition) return;
  if (const auto at = std::ranges::lower_bound(partitions_, *partition);
      at == partitions_.end() || *at != *partition)
    partitions_.insert(at, *partition);
  const auto number = static_cast<std::uint64_t>(partition->value());
  if (!key || overflowed() || number > kPartitionMask) return;
  if (4 * used_ >= 3 * slots_.size()) {
    used_ = 0;
    std::vector<std::uint64_t> larger(std::max(2 * slots_.size(), kKeySlotsMin));
    for (const std::uint64_t entry : std::exchange(slots_, std::move(larger)))
      if (entry != 0) insert(entry);
  }
  insert(entry_of_key(*key) | number);
}

PartitioningFacts InputKeys::facts_for(const std::optional<std::string_view>& key,
                                       std::optional<PartitionId> named) const {
  PartitioningFacts out{.named = named, .input = std::nullopt, .has_key = key.has_value()};
  if (partitions_.size() == 1) out.input = partitions_.front();
  if (named && std::ranges::binary_search(partitions_, *named)) out.input = named;
  if (!key || slots_.empty()) return out;
  const std::uint64_t entry = entry_of_key(*key);
  const std::size_t mask = slots_.size() - 1;
  for (std::size_t at = entry >> kPartitionBits & mask; slots_[at] != 0; at = (at + 1) & mask) {
    if ((slots_[at] & ~kPartitionMask) != entry) continue;
    out.same_key = true;
    out.input = PartitionId(static_cast<std::int32_t>(slots_[at] & kPartitionMask));
    if (out.input == named) break;  // a key may be in several partitions
  }
  return out;
}

}  // namespace spool
