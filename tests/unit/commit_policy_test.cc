#include "runtime/commit_policy.h"

#include <gtest/gtest.h>

namespace spool::test {
namespace {

/// Work arrives every 10 ms for ten seconds.
int commits_in_a_flow(CommitPolicy policy, bool caught_up) {
  int commits = 0;
  for (std::int64_t now = 0; now < 10'000; now += 10) {
    policy.note_work(now);
    if (policy.wait_ms(now, caught_up) > 0) continue;
    policy.note_commit(now);
    ++commits;
  }
  return commits;
}

TEST(CommitPolicy, CommitsAtOnceAfterAPause) {
  CommitPolicy policy;
  EXPECT_EQ(policy.wait_ms(0, true), 0);
  policy.note_commit(0);
  EXPECT_EQ(policy.wait_ms(100, true), 150);
  EXPECT_EQ(policy.wait_ms(250, true), 0);
}

TEST(CommitPolicy, ABacklogIsWorkedOnForAnInterval) {
  CommitPolicy policy;
  policy.note_work(1000);
  policy.note_work(1100);
  EXPECT_EQ(policy.wait_ms(1100, false), 150);
  EXPECT_EQ(policy.wait_ms(1100, true), 0);
  EXPECT_EQ(policy.wait_ms(1250, false), 0);
}

TEST(CommitPolicy, LingerOnlyLowersTheRate) {
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(), true), 40);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(), false), 38);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(1), true), 40);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(2000), true), 5);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(INT64_MAX), true), 1);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy::for_checkpoints(false, 0), true), 20);
}

}  // namespace
}  // namespace spool::test
