/// The search for the items that a database refuses, with right, missing and wrong blame.

#include "engine/databases/refusal_search.h"

#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace spool {
namespace {

enum class Blame : std::uint8_t { kExact, kNone, kRandom };

struct SearchCost {
  std::size_t tries = 0;
  std::size_t items = 0;
};

/// Checks that the search settles each item once, in order, and refuses exactly the bad ones.
SearchCost search_refusals(const std::vector<bool>& is_bad, Blame blame, std::mt19937& random) {
  SearchCost cost;
  std::vector<bool> refused;
  for (RefusalSearch search(is_bad.size()); !search.done() && cost.tries < 100'000; ++cost.tries) {
    const ItemRange range = search.next();
    EXPECT_EQ(range.first, refused.size());
    cost.items += range.size();
    std::size_t bad = range.first;
    while (bad < range.end && !is_bad.at(bad))
      ++bad;
    if (bad == range.end) {
      refused.resize(range.end, false);
      search.on_success();
      continue;
    }
    if (blame == Blame::kRandom) bad = random() % is_bad.size();
    if (search.on_failure(blame == Blame::kNone ? ItemRange() : ItemRange{bad, bad + 1}))
      refused.push_back(true);
  }
  EXPECT_EQ(refused, is_bad);
  return cost;
}

TEST(RefusalSearch, FindsExactlyTheBadItems) {
  std::mt19937 random(1);
  for (int round = 0; round < 600; ++round) {
    std::vector<bool> is_bad(random() % 200);
    const auto one_in = 1 + random() % 50;
    for (auto&& item : is_bad)
      item = random() % one_in == 0;
    search_refusals(is_bad, static_cast<Blame>(round % 3), random);
  }
}

TEST(RefusalSearch, ExactBlameCostsThreeTriesForEachBadItem) {
  std::mt19937 random(1);
  std::vector<bool> is_bad(50'000);
  for (std::size_t i = 99; i < is_bad.size(); i += 100)
    is_bad[i] = true;
  const SearchCost cost = search_refusals(is_bad, Blame::kExact, random);
  EXPECT_LE(cost.tries, 3 * 500);
  EXPECT_LE(cost.items, 4 * is_bad.size());
}

}  // namespace
}  // namespace spool
