#include "backend/resume/shared_list.h"

#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Invariant: whatever is done to one list, it and all its copies behave as separate vectors.
TEST(SharedList, CopiesAreIndependent) {
  std::mt19937 rng(1);
  std::vector<SharedList<int>> lists(4);
  std::vector<std::vector<int>> models(4);
  for (int step = 1; step < 5000; ++step) {
    const std::size_t a = rng() % lists.size();
    const std::size_t b = rng() % lists.size();
    const std::size_t at = rng() % 200;
    const auto choice = rng() % 8;
    if (choice < 2) {
      lists[a] = lists[b];
      models[a] = models[b];
    } else if (choice == 2) {
      lists[a].resize(at);
      models[a].resize(at);
    } else if (choice == 3 || at >= models[a].size()) {
      lists[a].push_back(step);
      models[a].push_back(step);
    } else if (choice == 4) {
      ASSERT_EQ(lists[a].set(at, step % 2), std::exchange(models[a][at], step % 2) != step % 2);
    } else {
      lists[a].change(at) = models[a][at] = step;
    }
    for (std::size_t i = 0; i < lists.size(); ++i)
      ASSERT_EQ(std::vector(lists[i].begin(), lists[i].end()), models[i]) << step;
    std::vector<std::size_t> found;
    std::vector<std::size_t> wanted;
    lists[a].each_difference(lists[b], [&](std::size_t i) { found.push_back(i); });
    for (std::size_t i = 0; i < models[a].size(); ++i)
      if (i >= models[b].size() || models[a][i] != models[b][i]) wanted.push_back(i);
    ASSERT_EQ(found, wanted) << step;
    ASSERT_EQ(lists[a] == lists[b], models[a] == models[b]) << step;
  }
}

TEST(SharedList, UnchangedItemsAreNotCopied) {
  SharedList<int> list(std::vector<int>(1000));
  const SharedList<int> copy = list;
  list.change(0) = 1;
  list.set(999, 0);
  EXPECT_NE(&list[0], &copy[0]);
  EXPECT_EQ(&list[999], &copy[999]);
}

}  // namespace
}  // namespace spool
