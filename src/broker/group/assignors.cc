#include "broker/group/assignors.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace spool::broker {

namespace {

/// The partitions of all topics with the same subscribers, which are interchangeable.
class PartitionPool {
 public:
  /// `loads` counts the partitions of each member in all pools.
  PartitionPool(const std::vector<std::size_t>& subscribers, std::vector<std::size_t>& loads)
      : loads_(loads) {
    for (const std::size_t member : subscribers)
      held_.try_emplace(member);
  }

  void add(const GroupTopic& topic, std::span<const PartitionsById> previous) {
    std::vector<bool> taken(static_cast<std::size_t>(topic.partitions));
    for (auto& [member, slots] : held_) {
      const auto had = previous[member].find(topic.id);
      if (had == previous[member].end()) continue;
      for (const std::int32_t partition : had->second) {
        const auto index = static_cast<std::size_t>(partition);
        if (index >= taken.size() || taken[index]) continue;
        taken[index] = true;
        slots.emplace_back(partition, topic.id);
        ++loads_[member];
      }
    }
    for (std::size_t i = 0; i < taken.size(); ++i)
      if (!taken[i]) unassigned_.emplace_back(static_cast<std::int32_t>(i), topic.id);
  }

  void assign_unassigned() {
    // balance() takes from the back: first what has moved anyway, then evenly from all topics.
    for (auto& [member, slots] : held_)
      std::ranges::sort(slots);
    Ranking ranking = rank();
    for (const Slot& slot : unassigned_)
      give_to_least_loaded(ranking, slot);
  }

  /// Returns whether a partition moved.
  bool balance() {
    bool moved = false;
    Ranking ranking = rank();
    while (ranking.rbegin()->first > ranking.begin()->first + 1) {
      const std::size_t donor = ranking.rbegin()->second;
      ranking.erase({loads_[donor], donor});
      std::vector<Slot>& slots = held_[donor];
      if (slots.empty()) continue;
      give_to_least_loaded(ranking, slots.back());
      slots.pop_back();
      ranking.emplace(--loads_[donor], donor);
      moved = true;
    }
    return moved;
  }

  void collect(std::vector<PartitionsById>& out) const {
    for (const auto& [member, slots] : held_)
      for (const auto& [partition, topic] : slots)
        out[member][topic].insert(partition);
  }

 private:
  using Slot = std::pair<std::int32_t, Uuid>;
  using Ranking = std::set<std::pair<std::size_t, std::size_t>>;  ///< load and member

  [[nodiscard]] Ranking rank() const {
    Ranking ranking;
    for (const auto& [member, slots] : held_)
      ranking.emplace(loads_[member], member);
    return ranking;
  }

  void give_to_least_loaded(Ranking& ranking, const Slot& slot) {
    const std::size_t member = ranking.begin()->second;
    ranking.erase(ranking.begin());
    held_[member].push_back(slot);
    ranking.emplace(++loads_[member], member);
  }

  std::vector<std::size_t>& loads_;
  std::map<std::size_t, std::vector<Slot>> held_;
  std::vector<Slot> unassigned_;
};

}  // namespace

std::vector<PartitionsById> assign_uniform(std::span<const AssignorTopic> topics,
                                           std::span<const PartitionsById> previous) {
  std::vector<std::size_t> loads(previous.size());
  // Pools with few subscribers have the least choice, so they go first.
  std::map<std::pair<std::size_t, std::vector<std::size_t>>, PartitionPool> pools;
  for (const auto& [topic, subscribers] : topics)
    pools.try_emplace({subscribers.size(), subscribers}, subscribers, loads)
        .first->second.add(topic, previous);
  for (auto& [key, pool] : pools)
    pool.assign_unassigned();
  // Each move lowers the sum of the squared loads, so this terminates.
  for (bool moved = true; moved;) {
    moved = false;
    for (auto& [key, pool] : pools)
      moved = pool.balance() || moved;
  }
  std::vector<PartitionsById> out(previous.size());
  for (const auto& [key, pool] : pools)
    pool.collect(out);
  return out;
}

std::vector<PartitionsById> assign_range(std::span<const AssignorTopic> topics,
                                         std::size_t members) {
  std::vector<PartitionsById> out(members);
  for (const auto& [topic, subscribers] : topics) {
    const auto count = static_cast<std::int32_t>(subscribers.size());
    std::int32_t extra = topic.partitions % count;
    std::int32_t next = 0;
    for (const std::size_t member : subscribers) {
      const std::int32_t end = next + (topic.partitions / count) + (extra-- > 0 ? 1 : 0);
      while (next < end)
        out[member][topic.id].insert(next++);
    }
  }
  return out;
}

}  // namespace spool::broker
