#include <algorithm>
#include <numeric>
#include <random>

#include <gtest/gtest.h>

#include "backend/reassign/planner.h"

namespace spool::reassign {
namespace {

const Goal kSpreadAll{.spread_replicas = true, .spread_leaders = true};

/// A random cluster whose replicas are all in sync and crowd on its first nodes.
class ReassignPlannerProperty : public ::testing::Test {
 protected:
  std::size_t pick(std::size_t low, std::size_t high) { return low + random_() % (high - low + 1); }

  void for_each_seed(bool with_racks, const auto& check) {
    for (unsigned seed = 0; seed < 200 && !HasFailure(); ++seed) {
      SCOPED_TRACE(seed);
      random_.seed(seed);
      racks_.clear();
      for (auto n = static_cast<Node>(pick(2, 7)); n-- > 0;)
        racks_[n] = with_racks ? std::to_string(pick(1, 3)) : "";
      factor_ = pick(1, racks_.size() - 1);
      Replicas used(pick(factor_, racks_.size()));
      std::iota(used.begin(), used.end(), 0);
      before_.clear();
      for (auto p = static_cast<std::int32_t>(pick(1, 30)); p-- > 0;) {
        std::ranges::shuffle(used, random_);
        Replicas replicas = used;
        replicas.resize(factor_);
        before_.push_back({std::to_string(p / 8), p % 8, replicas, replicas});
      }
      check();
    }
  }

  /// Plans, checks what holds for every goal, and returns the number of copies.
  std::size_t run(const Goal& goal) {
    after_ = plan(racks_, before_, goal).value();
    std::size_t copies = 0;
    std::vector<Placement> next = before_;
    for (std::size_t i = 0; i < next.size(); ++i) {
      EXPECT_EQ(after_[i].size(), goal.replication_factor.value_or(factor_));
      EXPECT_EQ(std::set(after_[i].begin(), after_[i].end()).size(), after_[i].size());
      for (const Node n : after_[i])
        EXPECT_TRUE(racks_.contains(n) && !goal.drain.contains(n));
      copies += without(after_[i], before_[i].replicas).size();
      next[i].replicas = after_[i];
    }
    EXPECT_EQ(plan(racks_, next, goal).value(), after_) << "when resumed";
    for (Placement& p : next)
      p.in_sync = p.replicas;
    EXPECT_EQ(plan(racks_, next, goal).value(), after_) << "when repeated";
    return copies;
  }

  [[nodiscard]] std::size_t held_before(Node n) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(before_, [&](const Placement& p) { return holds(p.replicas, n); }));
  }

  /// The difference between the nodes with the most and the fewest matching partitions.
  [[nodiscard]] std::ptrdiff_t skew(bool (*matches)(const Replicas&, Node)) const {
    std::set<std::ptrdiff_t> counts;
    for (const auto& node : racks_)
      counts.insert(std::ranges::count_if(after_, [&](auto& r) { return matches(r, node.first); }));
    return *counts.rbegin() - *counts.begin();
  }

  std::mt19937 random_;
  Racks racks_;
  std::size_t factor_ = 0;
  std::vector<Placement> before_;
  std::vector<Replicas> after_;
};

TEST_F(ReassignPlannerProperty, SpreadsEvenlyWithTheFewestCopies) {
  for_each_seed(false, [&] {
    const std::size_t low = before_.size() * factor_ / racks_.size();
    std::size_t lacking = 0;
    std::size_t surplus = 0;
    for (const auto& [n, rack] : racks_) {
      lacking += low - std::min(low, held_before(n));
      surplus += held_before(n) - std::min(low + 1, held_before(n));
    }
    EXPECT_EQ(run(kSpreadAll), std::max(lacking, surplus));
    EXPECT_LE(skew(holds), 1);
    EXPECT_LE(skew([](const Replicas& r, Node n) { return r.front() == n; }), 1);
  });
}

TEST_F(ReassignPlannerProperty, UsesAsManyRacksAsPossible) {
  for_each_seed(true, [&] {
    run(kSpreadAll);
    std::set<std::string> all;
    for (const auto& [n, rack] : racks_)
      all.insert(rack);
    for (const Replicas& replicas : after_) {
      std::set<std::string> used;
      for (const Node n : replicas)
        used.insert(racks_[n]);
      EXPECT_EQ(used.size(), std::min(factor_, all.size()));
    }
  });
}

TEST_F(ReassignPlannerProperty, CopiesOnlyWhatTheGoalNeeds) {
  for_each_seed(true, [&] {
    EXPECT_EQ(run({.drain = {0}}), held_before(0));
    EXPECT_EQ(run({.spread_leaders = true}), 0U);
    const std::size_t wanted = pick(1, racks_.size());
    EXPECT_EQ(run({.replication_factor = wanted}),
              (wanted - std::min(wanted, factor_)) * before_.size());
    for (std::size_t i = 0; i < after_.size(); ++i)
      EXPECT_EQ(after_[i].front(), before_[i].replicas.front());
  });
}

TEST(ReassignPlanner, DropsLaggingReplicasFirst) {
  const Racks racks{{1, ""}, {2, ""}, {3, ""}};
  const std::vector<Placement> partitions(4, {"t", 0, {1, 2, 3}, {3}});
  for (const bool spread : {false, true})
    EXPECT_EQ(plan(racks, partitions, {.replication_factor = 1, .spread_replicas = spread}).value(),
              std::vector<Replicas>(4, Replicas{3}));
}

TEST(ReassignPlanner, LeavesAStoppedNodeAloneUnlessDrained) {
  const Racks racks{{1, "a"}, {2, "a"}, {3, "b"}};
  const std::vector<Placement> one{{"t", 0, {9, 1}, {1}}};
  EXPECT_EQ(plan(racks, one, kSpreadAll)->front(), (Replicas{9, 1}));
  EXPECT_EQ(plan(racks, one, {.drain = {9}})->front(), (Replicas{1, 3}));
  EXPECT_EQ(plan(racks, one, {.replication_factor = 5}).error().code, Errc::kUsage);
}

}  // namespace
}  // namespace spool::reassign
