/// Where a Subscription starts its partitions, and how a rewind changes their state.

#include "engine/sources/topics/subscription.h"

#include <gtest/gtest.h>

#include "support/engine_fixture.h"

namespace spool::test {
namespace {

/// The subscription of `consume -f t --offsets-file offsets`.
class SubscriptionTest : public EngineTest {
 protected:
  using Arrival = ConsumedPartition::Arrival;
  using Progress = ConsumedPartition::Progress;

  SubscriptionTest() {
    options.topics = {"t"};
    options.follow = options.keeps_position = true;
    options.group.offsets_file = dir / "offsets";
  }
  void create_with_three_records(const std::string& topic) {
    new_process()->create(topic);
    append_three_records(topic);
  }
  void append_three_records(const std::string& topic) {
    const auto process = new_process();
    must(append(*process->appender(topic), {"a", "b", "c"}));
  }
  void start_assigned() {
    must(subscription.start_assigned([] { return Result<void>(); }));
  }
  ConsumedPartition& last_partition() { return subscription.partitions().back(); }

  ConsumeOptions options;
  const std::unique_ptr<Backend> backend = open_backend();
  const std::unique_ptr<Consumer> consumer = must(backend->consumer({.follow = true}));
  Output output{false};
  Delivery delivery{output};
  Committer committer{CommitRule::kNever, delivery, {}};
  Subscription subscription{*consumer, options, committer};
};

/// A standby member with -o end must not rewind a group that has read on while it waited.
TEST_F(SubscriptionTest, StartFromTheEndYieldsToALaterCommit) {
  options.from = Bound{Bound::Kind::kEnd};
  create_with_three_records("t");
  must(subscription.discover());

  append_three_records("t");
  std::ofstream(*options.group.offsets_file) << "t 0 5\n";
  // A standby member loads the offsets again whenever it checks the progress of the others.
  must(consumer->load_offsets({last_partition().fetcher.get()}, {}));
  start_assigned();
  EXPECT_EQ(last_partition().start, Offset(5));
}

TEST_F(SubscriptionTest, ResetLatestAppliesToAnAwaitedTopic) {
  options.retry = true;
  options.group.reset = ResetPolicy::kLatest;
  must(subscription.discover());

  create_with_three_records("t");
  must(subscription.discover());
  start_assigned();
  EXPECT_EQ(last_partition().arrival, Arrival::kAwaitedTopic);
  EXPECT_EQ(last_partition().start, Offset(3));
}

TEST_F(SubscriptionTest, ResetLatestSkipsNothingOfATopicThatIncludeFindsLater) {
  options.include = "later";
  options.group.reset = ResetPolicy::kLatest;
  create_with_three_records("t");
  must(subscription.discover());
  start_assigned();
  EXPECT_EQ(last_partition().arrival, Arrival::kAtStart);
  EXPECT_EQ(last_partition().start, Offset(3));

  create_with_three_records("later");
  must(subscription.discover());
  start_assigned();
  EXPECT_EQ(last_partition().arrival, Arrival::kAdded);
  EXPECT_EQ(last_partition().start, Offset(0));
}

TEST_F(SubscriptionTest, RewoundPartitionIsUnfinishedAndReopensAtTheNextPoll) {
  options.until = Bound{Bound::Kind::kOffset, 3};
  create_with_three_records("t");
  must(subscription.discover());
  start_assigned();
  ConsumedPartition& p = last_partition();
  while (must(p.next()))
    EXPECT_EQ(p.progress(), Progress::kOpen);
  EXPECT_EQ(p.progress(), Progress::kFinished);
  EXPECT_TRUE(must(subscription.exhausted()));

  subscription.rewind(p.id, Offset(1));
  EXPECT_EQ(p.progress(), Progress::kRewound);
  EXPECT_TRUE(p.has_records());
  EXPECT_FALSE(p.readable());
  EXPECT_FALSE(must(subscription.exhausted()));

  must(subscription.poll());
  EXPECT_TRUE(p.readable());
  ASSERT_TRUE(must(p.next()));
  EXPECT_EQ(p.record().value, "b");
}

}  // namespace
}  // namespace spool::test
