#include "broker/partition/epoch_check.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

namespace spool::broker {
namespace {

TEST(EpochCheck, BisectionFindsEachChangeAndAFileThatLacksOneDoesNotFit) {
  for (unsigned seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto below = [&](unsigned limit) { return static_cast<std::int32_t>(random() % limit); };
    std::vector<BatchHeader> batches;
    std::vector<EpochStart> right{{Epoch(below(3)), Offset(0)}};
    for (std::int32_t left = 1 + below(30); left > 0; --left) {
      BatchHeader h;
      h.base_offset = (batches.empty() ? Offset(0) : batches.back().next_offset()) + below(3);
      h.last_offset_delta = below(5);
      h.count = 1;
      if (!batches.empty() && below(6) == 0)
        right.push_back({Epoch(right.back().epoch.value() + 1 + below(2)), h.base_offset});
      h.leader_epoch = right.back().epoch;
      batches.push_back(h);
    }
    const EpochSource log{Offset(0), batches.back().next_offset(), [&](Offset offset) {
                            return std::optional(*std::ranges::upper_bound(
                                batches, offset, {}, &BatchHeader::next_offset));
                          }};
    ASSERT_EQ(epochs_of_batches(log, right.back().epoch), right);
    ASSERT_TRUE(epochs_fit(right, log));
    ASSERT_FALSE(epochs_of_batches(log, Epoch(right.back().epoch.value() - 1)));
    right.pop_back();
    ASSERT_FALSE(epochs_fit(right, log));
  }
}

}  // namespace
}  // namespace spool::broker
