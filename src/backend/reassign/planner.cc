#include "backend/reassign/planner.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/format.h>

namespace spool::reassign {
namespace {

/// How many partitions are compared for one move, so that planning is not quadratic.
constexpr int kCandidatesMax = 256;

void prefer(Replicas& replicas, Node leader) {
  const auto at = std::ranges::find(replicas, leader);
  std::rotate(replicas.begin(), at, at + 1);
}

/// Evens out the preferred leaders by reordering replicas.
class LeaderBalancer {
 public:
  LeaderBalancer(const Replicas& nodes, std::vector<Replicas>& lists)
      : nodes_(nodes), lists_(lists) {
    for (const Replicas& replicas : lists)
      ++led_[replicas.front()];
  }

  /// Lets partition `i` change its leader.
  void allow(std::size_t i) {
    for (const Node node : lists_[i])
      transfers_[{lists_[i].front(), node}].insert(i);
  }

  void run() {
    Replicas order = nodes_;
    do {
      std::ranges::sort(order, {}, [&](Node n) { return std::pair(-led_[n], n); });
    } while (std::ranges::any_of(order, [&](Node n) { return relieve(n); }));
  }

 private:
  /// Passes one leadership along the shortest chain of nodes to the least busy one in reach.
  bool relieve(Node source) {
    std::map<Node, Node> previous{{source, source}};
    Replicas reached{source};
    for (std::size_t k = 0; k < reached.size() && reached.size() < nodes_.size(); ++k)
      for (const Node next : nodes_)
        if (!transfers_[{reached[k], next}].empty() && previous.emplace(next, reached[k]).second)
          reached.push_back(next);
    const Node sink = std::ranges::min(reached, {}, [&](Node n) { return led_[n]; });
    if (led_[source] - led_[sink] < 2) return false;
    for (Node to = sink; to != source; to = previous[to]) {
      const auto& choices = transfers_[{previous[to], to}];
      // Striding keeps the transfers from all falling on the first topics.
      constexpr std::size_t kStride = 7919;
      cursor_ = (cursor_ + kStride) % lists_.size();
      const auto at = choices.lower_bound(cursor_);
      const std::size_t i = at == choices.end() ? *choices.begin() : *at;
      for (const Node node : lists_[i])
        transfers_[{previous[to], node}].erase(i);
      prefer(lists_[i], to);
      allow(i);
    }
    --led_[source];
    ++led_[sink];
    return true;
  }

  const Replicas& nodes_;
  std::vector<Replicas>& lists_;
  std::map<Node, int> led_;
  std::map<std::pair<Node, Node>, std::set<std::size_t>> transfers_;
  std::size_t cursor_ = 0;
};

class Planner {
 public:
  Planner(const Racks& racks, const std::vector<Placement>& before, const Goal& goal,
          std::map<Node, int> other_load)
      : racks_(racks),
        before_(before),
        goal_(goal),
        other_load_(std::move(other_load)),
        after_(before.size()) {
    for (const auto& [node, rack] : racks)
      if (!goal.drain.contains(node)) targets_.push_back(node);
    for (std::size_t i = 0; i < before.size(); ++i)
      for (const Node node : before[i].replicas)
        if (!goal.drain.contains(node)) add(i, node);
  }

  Result<std::vector<Replicas>> run() {
    for (std::size_t i = 0; i < after_.size(); ++i) {
      TRY(resize(i));
      if (may_copy(i)) separate_racks(i);
    }
    // A move can unblock a pair of nodes, so finish with a round that finds nothing.
    for (bool moved = true; moved; blocked_.clear()) {
      moved = false;
      while (level_once())
        moved = true;
    }
    for (std::size_t i = 0; i < after_.size(); ++i)
      if (holds(after_[i], old_leader(i))) prefer(after_[i], old_leader(i));
    LeaderBalancer leaders(targets_, after_);
    for (std::size_t i = 0; i < after_.size(); ++i)
      if (goal_.spread_leaders || after_[i].front() != old_leader(i)) leaders.allow(i);
    leaders.run();
    return std::move(after_);
  }

 private:
  [[nodiscard]] Node old_leader(std::size_t i) const { return before_[i].replicas.front(); }
  int& topic_load(std::size_t i, Node node) { return topic_load_[{before_[i].topic, node}]; }

  void add(std::size_t i, Node node) {
    after_[i].push_back(node);
    ++load_[node];
    ++topic_load(i, node);
  }

  void remove(std::size_t i, Node node) {
    std::erase(after_[i], node);
    --load_[node];
    --topic_load(i, node);
  }

  /// Whether to copy data only for balance. The rack of a node that is down is unknown.
  [[nodiscard]] bool may_copy(std::size_t i) const {
    return goal_.spread_replicas &&
           std::ranges::all_of(after_[i], [&](Node n) { return racks_.contains(n); });
  }

  /// The partition's replicas, other than `except`, in the rack of `node`.
  [[nodiscard]] std::ptrdiff_t rack_mates(std::size_t i, Node node, Node except) const {
    const auto rack = racks_.find(node);
    if (rack == racks_.end() || rack->second.empty()) return 0;
    return std::ranges::count_if(after_[i], [&](Node n) {
      return n != except && racks_.contains(n) && racks_.at(n) == rack->second;
    });
  }

  /// Lower is a better place for a replica.
  auto crowding(std::size_t i, Node node) {
    return std::tuple(rack_mates(i, node, node), load_[node], topic_load(i, node),
                      other_load_[node]);
  }

  std::optional<Node> best_addition(std::size_t i) {
    const Replicas unused = without(targets_, after_[i]);
    if (unused.empty()) return std::nullopt;
    return std::ranges::min(unused, {}, [&](Node n) { return crowding(i, n); });
  }

  Result<void> resize(std::size_t i) {
    const Placement& p = before_[i];
    const std::size_t wanted = goal_.replication_factor.value_or(p.replicas.size());
    while (after_[i].size() > wanted)
      remove(i, std::ranges::max(after_[i], {}, [&](Node n) {
               return std::tuple(!holds(p.in_sync, n), !racks_.contains(n), n != old_leader(i),
                                 crowding(i, n));
             }));
    while (after_[i].size() < wanted) {
      const auto node = best_addition(i);
      if (!node)
        return fail(
            Errc::kUsage,
            fmt::format("{}-{}: replication factor {} exceeds the number of available nodes, {}",
                        p.topic, p.partition, wanted, after_[i].size()),
            {"add a node or choose a lower factor with -r"});
      add(i, *node);
    }
    return {};
  }

  void separate_racks(std::size_t i) {
    while (const auto to = best_addition(i)) {
      const Node from = std::ranges::max(after_[i], {}, [&](Node n) { return crowding(i, n); });
      if (rack_mates(i, *to, from) >= rack_mates(i, from, from)) return;
      remove(i, from);
      add(i, *to);
    }
  }

  /// How many more copies the plan needs with this move; unset if it is not allowed.
  [[nodiscard]] std::optional<int> move_cost(std::size_t i, Node from, Node to) const {
    if (!holds(after_[i], from) || holds(after_[i], to) ||
        rack_mates(i, to, from) > rack_mates(i, from, from))
      return std::nullopt;
    const Placement& p = before_[i];
    const bool existing = holds(p.replicas, from);
    const bool restored = holds(p.replicas, to);
    // Going back to a lagging replica would not wait for it to catch up.
    if (restored && existing && !holds(p.in_sync, to)) return std::nullopt;
    if (existing && !may_copy(i) && (!restored || from == old_leader(i))) return std::nullopt;
    return static_cast<int>(existing) - static_cast<int>(restored);
  }

  /// Prefers the cheapest move, then the topic that is most uneven between the two nodes.
  bool move_one(Node from, Node to) {
    std::vector<std::tuple<int, int, std::size_t>> candidates;
    for (std::size_t k = 0; k < after_.size() && std::ssize(candidates) < kCandidatesMax; ++k) {
      const std::size_t i = cursor_++ % after_.size();
      if (const auto cost = move_cost(i, from, to))
        candidates.emplace_back(*cost, topic_load(i, to) - topic_load(i, from), i);
    }
    if (candidates.empty()) return false;
    const std::size_t best = std::get<2>(std::ranges::min(candidates));
    remove(best, from);
    add(best, to);
    return true;
  }

  /// Moves one replica from the fullest possible node to the emptiest possible one.
  bool level_once() {
    Replicas order = targets_;
    std::ranges::sort(order, {}, [&](Node n) { return std::tuple(load_[n], other_load_[n], n); });
    for (auto from = order.rbegin(); from != order.rend(); ++from)
      for (const Node to : order) {
        if (load_[*from] - load_[to] < 2) break;
        if (blocked_.contains({*from, to})) continue;
        if (move_one(*from, to)) return true;
        blocked_.emplace(*from, to);
      }
    return false;
  }

  const Racks& racks_;
  const std::vector<Placement>& before_;
  const Goal& goal_;
  std::map<Node, int> other_load_;
  std::vector<Replicas> after_;
  Replicas targets_;  ///< the nodes that may get replicas
  std::map<Node, int> load_;
  std::map<std::pair<std::string_view, Node>, int> topic_load_;
  std::set<std::pair<Node, Node>> blocked_;
  std::size_t cursor_ = 0;
};

}  // namespace

bool holds(const Replicas& replicas, Node node) {
  return std::ranges::find(replicas, node) != replicas.end();
}

Replicas without(Replicas replicas, const Replicas& removed) {
  std::erase_if(replicas, [&](Node n) { return holds(removed, n); });
  return replicas;
}

Result<std::vector<Replicas>> plan(const Racks& racks, const std::vector<Placement>& partitions,
                                   const Goal& goal, const std::map<Node, int>& other_load) {
  return Planner(racks, partitions, goal, other_load).run();
}

}  // namespace spool::reassign
