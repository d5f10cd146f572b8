#include "runtime/commit_policy.h"

#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace spool::test {
namespace {

/// Work arrives every 10 ms for ten seconds.
int commits_in_a_flow(CommitPolicy policy, bool caught_up) {
  int commits = 0;
  for (std::int64_t now = 0; now < 10'000; now += 10) {
    policy.on_work(now);
    if (policy.wait_ms(now, caught_up) > 0) continue;
    policy.on_commit(now);
    ++commits;
  }
  return commits;
}

TEST(CommitPolicy, CommitsAtOnceAfterAPause) {
  CommitPolicy policy;
  EXPECT_EQ(policy.wait_ms(0, true), 0);
  policy.on_commit(0);
  EXPECT_EQ(policy.wait_ms(100, true), 150);
  EXPECT_EQ(policy.wait_ms(250, true), 0);
}

TEST(CommitPolicy, ABacklogIsWorkedOnForAnInterval) {
  CommitPolicy policy;
  policy.on_work(1000);
  policy.on_work(1100);
  EXPECT_EQ(policy.wait_ms(1100, false), 150);
  EXPECT_EQ(policy.wait_ms(1100, true), 0);
  EXPECT_EQ(policy.wait_ms(1250, false), 0);
}

TEST(CommitPolicy, LingerSetsTheRate) {
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(), true), 40);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(), false), 38);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(0), true), 1000);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(50), true), 200);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(2000), true), 5);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy(INT64_MAX), true), 1);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy::for_checkpoints(false, {}), true), 20);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy::for_checkpoints(true, {}), true), 100);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy::for_results(true, {}), true), 100);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy::for_results(false, {}), true), 40);
  EXPECT_EQ(commits_in_a_flow(CommitPolicy::for_checkpoints(false, 50), true), 200);
}

TEST(CommitPolicy, ABacklogSharesCommitsUnderAShortLinger) {
  CommitPolicy policy(0);
  policy.on_commit(1000, 9);
  EXPECT_EQ(policy.wait_ms(1000, true), 0);
  EXPECT_EQ(policy.wait_ms(1000, false), 80);
  policy.on_commit(9000, 5000);
  EXPECT_EQ(policy.wait_ms(9000, false), 250);
}

using Times = std::vector<std::int64_t>;

/// When the commits of a stage end, if records arrive at these times.
Times commits_of(CommitPolicy policy, CommitPolicy::Input input, const Times& arrivals,
                 std::int64_t commit_ms) {
  policy.on_input(input);
  Times commits;
  std::int64_t now = 0;
  for (auto next = arrivals.begin(); next != arrivals.end();) {
    now = std::max(now, *next);
    policy.on_work(now);
    now += policy.wait_ms(now, true);
    next = std::upper_bound(next, arrivals.end(), now);
    now += commit_ms;
    policy.on_commit(now, commit_ms);
    commits.push_back(now);
  }
  return commits;
}

/// Of a stage that reads a steady flow from a plain topic.
Times first_stage_commits() {
  Times flow;
  for (std::int64_t now = 0; now < 30'000; now += 10)
    flow.push_back(now);
  Times commits = commits_of(CommitPolicy(), {.is_topic = true}, flow, 10);
  commits.erase(commits.begin());
  return commits;
}

TEST(CommitPolicy, LaterStagesAddOnlyTheirCommits) {
  for (const bool transactional : {false, true}) {
    Times before = first_stage_commits();
    for (const std::int64_t commit_ms : {30, 5, 60}) {
      const Times commits = commits_of(CommitPolicy(), {true, transactional}, before, commit_ms);
      for (std::int64_t& at : before)
        at += commit_ms;
      EXPECT_EQ(commits, before);
    }
  }
}

TEST(CommitPolicy, AStageGetsInStepWithATransactionOfSeveralPartitions) {
  const Times before = first_stage_commits();
  Times markers;
  for (const std::int64_t at : before)
    markers.insert(markers.end(), {at, at + 3, at + 8});
  const Times commits = commits_of(CommitPolicy(), {true, true, true}, markers, 20);
  ASSERT_GT(commits.size(), 50U);
  for (std::size_t i = 1; i <= 50; ++i)
    EXPECT_EQ(commits[commits.size() - i] - before[before.size() - i],
              CommitPolicy::kMarkersMs + 20);
}

TEST(CommitPolicy, ABacklogWaitsForWhatACommitCosts) {
  const auto backlog_wait = [](std::optional<std::int64_t> linger_ms, std::int64_t took_ms) {
    CommitPolicy policy = CommitPolicy::for_results(false, linger_ms);
    policy.on_commit(0, took_ms);
    return policy.wait_ms(0, false);
  };
  EXPECT_EQ(backlog_wait({}, 1), 250);
  EXPECT_EQ(backlog_wait({}, 99), 800);
  EXPECT_EQ(backlog_wait({}, 60'000), 5000);
  EXPECT_EQ(backlog_wait(10, 99), 250);

  CommitPolicy wide;
  wide.expect_partitions(500);
  EXPECT_EQ(wide.wait_ms(0, false), 2008);
  EXPECT_EQ(wide.wait_ms(0, true), 0);
}

TEST(CommitPolicy, NoInputRaisesTheAverageRate) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    const auto below = [&](std::int64_t n) { return static_cast<std::int64_t>(random()) % n; };
    const CommitPolicy policy = below(2) == 0 ? CommitPolicy() : CommitPolicy(below(1000));
    const bool is_topic = below(4) > 0;
    const CommitPolicy::Input input{is_topic, is_topic && below(2) == 0, below(2) == 0};
    Times arrivals{0};
    for (const std::int64_t gap = 1 + below(500); arrivals.size() < 200;)
      arrivals.push_back(arrivals.back() + below(below(20) == 0 ? 5000 : gap));
    const Times commits = commits_of(policy, input, arrivals, below(50));
    const std::int64_t credit = is_topic ? std::min<std::int64_t>(policy.interval_ms(), 250) : 0;
    for (auto first = commits.begin(); first != commits.end(); ++first)
      for (auto last = first; last != commits.end(); ++last)
        ASSERT_GE(*last - *first + credit, (last - first) * policy.interval_ms()) << seed;
  }
}

}  // namespace
}  // namespace spool::test
