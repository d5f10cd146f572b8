#include "replication/controller/replication_window.h"

#include <gtest/gtest.h>

#include "replication/controller/leader_state.h"

namespace spool::cluster {
namespace {

class ReplicationWindowTest : public ::testing::Test {
 protected:
  using Windows = ReplicationWindows;

  void TearDown() override { windows_->cancel_all(); }

  /// Fills a window, replicates it in `took_ms`, and returns the bytes that it admitted.
  std::int64_t round_trip(std::int64_t took_ms) {
    constexpr std::int64_t kBytes = 64 << 10;
    std::vector<Windows::Reservations> held;
    while (auto reserved = windows_->try_reserve({{{1, 2}, kBytes}}))
      held.push_back(std::move(*reserved));
    now_ += took_ms;
    return std::ssize(held) * kBytes;
  }
  void request(char name, std::vector<Windows::Batch> batches) {
    windows_->reserve(std::move(batches), [this, name](Windows::Reservations reserved) {
      order_ += name;
      granted_[name] = std::move(reserved);
    });
  }
  void replicate(char name) { granted_.at(name).clear(); }

  const Windows::Batch to_2_{{1, 2}, Windows::kMaxBytes};
  const Windows::Batch to_3_{{1, 3}, Windows::kMaxBytes};
  std::int64_t now_ = 0;
  std::shared_ptr<Windows> windows_ = std::make_shared<Windows>(4000, [this] { return now_; });
  std::string order_;
  std::map<char, Windows::Reservations> granted_;
};

TEST_F(ReplicationWindowTest, AdaptsToTheSpeedOfReplication) {
  EXPECT_EQ(round_trip(10), Windows::kInitialBytes);
  for (int i = 0; i < 20; ++i)
    round_trip(10);
  EXPECT_EQ(round_trip(1500), Windows::kMaxBytes);
  EXPECT_EQ(round_trip(1500), Windows::kMaxBytes / 2);
  for (int i = 0; i < 20; ++i)
    round_trip(1500);
  EXPECT_EQ(round_trip(1500), Windows::kMinBytes);
}

TEST_F(ReplicationWindowTest, ServesProducersInArrivalOrder) {
  for (const char name : {'a', 'b', 'c'})
    request(name, {to_2_});
  EXPECT_EQ(order_, "a");
  replicate('a');
  EXPECT_EQ(order_, "ab");
  EXPECT_FALSE(windows_->try_reserve({to_2_}));
  replicate('b');
  EXPECT_EQ(order_, "abc");
}

TEST_F(ReplicationWindowTest, StalledFollowerDoesNotBlockOtherPartitions) {
  request('a', {to_2_});
  request('b', {to_2_, to_3_});
  request('c', {to_3_});
  request('d', {{{}, Windows::kMaxBytes}});
  request('e', {{{}, Windows::kMaxBytes}});
  EXPECT_EQ(order_, "acde");
}

TEST_F(ReplicationWindowTest, RequestForSeveralWindowsIsNotStarved) {
  request('a', {to_2_});
  request('b', {to_3_});
  request('c', {to_2_, to_3_});
  request('d', {to_2_});
  request('e', {to_3_});
  replicate('a');
  replicate('b');
  EXPECT_EQ(order_, "abdc");
}

/// Whether a follower that is always `backlog` fetches behind stays in the ISR, at 100 ms a fetch.
bool stays_in_isr_with_backlog(std::int64_t backlog) {
  PartitionState state;
  state.replicas = state.isr = {1, 2};
  LeaderState leader(1, state, 1, {Offset(0), Offset(0), Offset(0)}, 0);
  for (std::int64_t fetch = 0; fetch < 200; ++fetch) {
    leader.appended(Offset(fetch + backlog));
    leader.fetched(2, 1, Offset(fetch), fetch * 100);
    if (leader.propose(4000, fetch * 100, [](NodeId) { return true; })) return false;
  }
  return true;
}

TEST(FollowerLag, IsMeasuredInTimeNotInFetches) {
  EXPECT_TRUE(stays_in_isr_with_backlog(2));
  EXPECT_TRUE(stays_in_isr_with_backlog(39));
  EXPECT_FALSE(stays_in_isr_with_backlog(42));
}

}  // namespace
}  // namespace spool::cluster
