#include "engine/stages/failures/failure_streak.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(FailureStreak, StopsAtTheLimitOfCountedFailuresInARow) {
  using enum FailureStreak::Verdict;
  FailureStreak streak(2);
  EXPECT_EQ(streak.add(false), kSetAside);
  EXPECT_EQ(streak.add(true), kHold);
  streak.end();
  EXPECT_EQ(streak.add(true), kHold);
  EXPECT_EQ(streak.add(false), kHold);
  EXPECT_EQ(streak.add(true), kStop);
  EXPECT_EQ(FailureStreak(std::nullopt).add(true), kSetAside);
}

TEST(FailureStreak, HoldsALimitedNumberOfUncountedFailures) {
  using enum FailureStreak::Verdict;
  FailureStreak streak(2);
  ASSERT_EQ(streak.add(true), kHold);
  for (int n = 1; n < 1000; ++n)
    ASSERT_EQ(streak.add(false), kHold);
  EXPECT_EQ(streak.add(false), kRelease);
}

}  // namespace
}  // namespace spool
