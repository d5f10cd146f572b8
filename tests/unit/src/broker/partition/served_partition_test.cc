#include <fstream>
#include <future>
#include <thread>

#include <gtest/gtest.h>

#include "broker/partition/partition.h"
#include "net/workers.h"
#include "support/fault_fs.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class ServedPartitionThreads : public LogTest {
 protected:
  void SetUp() override {
    p = new_process(fs);
    const TopicInfo topic = p->create("t");
    partition = std::make_shared<broker::Partition>(p->store->env(), p->place("t"), topic.config,
                                                    workers, descriptors);
    must(partition->open());
  }
  broker::Appended append(std::string_view value,
                          std::optional<std::int64_t> look_bytes_max = kLook) {
    BatchBuilder builder;
    builder.add(p->store->env().clock.now(), std::nullopt, value);
    return partition->append(must(builder.seal(Codec::kNone, nullptr)), broker::Rules::kClients,
                             look_bytes_max);
  }
  static constexpr std::int64_t kLook = broker::Partition::kQuickBytesMax;

  /// As after a restart.
  void begin_again() {
    must(partition->close());
    partition = std::make_shared<broker::Partition>(p->store->env(), p->place("t"), TopicConfig(),
                                                    workers, descriptors);
  }

  /// Of a follower, when all that it has is on disk.
  broker::ReplicaAsk next_ask() {
    std::promise<bool> told;
    auto ask = partition->ask([&](bool soon) { told.set_value(soon); });
    if (ask) return *ask;
    EXPECT_TRUE(told.get_future().get());
    return partition->ask([](bool) { FAIL() << "all is on disk"; }).value();
  }
  void hears(const broker::ReplicaAsk& ask, const broker::ReplicaNews& news) {
    std::promise<bool> done;
    partition->take(ask, news, [&](bool soon) { done.set_value(soon); });
    EXPECT_TRUE(done.get_future().get());
  }

  FaultFs fs;
  std::unique_ptr<Process> p;
  broker::Descriptors descriptors{[](bool) {}};
  net::Workers workers{2};
  std::shared_ptr<broker::Partition> partition;
};

TEST_F(ServedPartitionThreads, ParkedOneIsReadAndOpensForTheNextAppend) {
  EXPECT_EQ(append("a").base, Offset(0));
  partition->park();  // it was used just now
  EXPECT_TRUE(partition->takes_appends());
  partition->park(0);
  EXPECT_FALSE(partition->takes_appends());
  EXPECT_TRUE(partition->is_open());
  EXPECT_EQ(partition->bounds().end, Offset(1));
  EXPECT_GT(must(partition->read(Offset(0), 1000, true, true)).bytes, 0);
  EXPECT_TRUE(append("b").takes_long);
  EXPECT_EQ(partition->bounds().end, Offset(1));
  EXPECT_EQ(append("b", std::nullopt).base, Offset(1));
  EXPECT_EQ(partition->bounds().end, Offset(2));
  partition->park(0);
  must(partition->end_segment());
  partition->park(0);
  EXPECT_EQ(must(partition->trim(Offset(2))), Offset(2));
}

TEST_F(ServedPartitionThreads, FlushConfigsCountFromTheLastSync) {
  EXPECT_EQ(partition->flush_delay_ms(append("a").upto), std::nullopt);
  TopicConfig config;
  must(config.set("flush.messages", "3"));
  must(config.set("flush.ms", "70"));
  partition->configure(p->place("t"), config);
  std::promise<bool> synced;
  partition->wait_for_disk(Offset(1), [&](bool ok) { synced.set_value(ok); });
  ASSERT_TRUE(synced.get_future().get());
  EXPECT_EQ(partition->flush_delay_ms(append("b").upto), 70);
  EXPECT_EQ(partition->flush_delay_ms(append("c").upto), std::nullopt);  // already scheduled
  EXPECT_EQ(partition->flush_delay_ms(append("d").upto), 0);
  workers.stop();
}

TEST_F(ServedPartitionThreads, MissingSegmentFailsConsumersAndFollowers) {
  for (const char* value : {"a", "b", "c", "d"}) {
    append(value);
    must(partition->end_segment());
  }
  const PartitionPlace place = partition->place();
  for (const Offset lost : {Offset(1), Offset(3)}) {
    must(fs.unlink(segment_path(place.dir, lost, kLogSuffix)));
    EXPECT_GT(must(partition->read(lost - 1, 1000, true, false)).bytes, 0);
    const auto slice = partition->read(lost, 1000, true, false);
    ASSERT_FALSE(slice);
    EXPECT_EQ(slice.error().code, Errc::kCorrupt);
  }

  partition->replicate(1, {[] { FAIL() << "the leader resigned"; }, {}, {}});
  cluster::PartitionState state;
  state.replicas = {1, 2};
  state.isr = {1};
  state.leader = 1;
  state.leader_epoch = 5;
  broker::ReplicaAsk fetch;
  fetch.leader_epoch = state.leader_epoch;
  fetch.offset = Offset(1);
  fetch.last = partition->appended().epoch;
  must(partition->lead(state, 1));
  const broker::ReplicaNews news = partition->tell(2, 1, fetch, 1000, 0);
  EXPECT_EQ(news.records, "");
  EXPECT_EQ(news.error, kafka::ErrorCode::kKafkaStorageError);

  std::promise<bool> visible;
  partition->when_on_disk(Offset(4), [&](bool ok) { visible.set_value(ok); });
  ASSERT_TRUE(visible.get_future().get());
  must(place.allow_gaps());
  EXPECT_EQ(must(partition->read(Offset(1), 1000, true, false)).segment, Offset(2));
}

TEST_F(ServedPartitionThreads, AllOfAParkedOneIsOnDisk) {
  append("a");
  partition->park(0);
  EXPECT_FALSE(partition->takes_appends());
  std::promise<bool> told;
  partition->when_on_disk(Offset(1), [&](bool ok) { told.set_value(ok); });
  EXPECT_TRUE(told.get_future().get());
}

/// One of several replicas, as others may need its descriptors.
TEST_F(ServedPartitionThreads, AParkedLeaderLeadsOn) {
  partition->replicate(1, {[] { FAIL() << "nothing was lost"; }, {}, {}});
  cluster::PartitionState state;
  state.replicas = state.isr = {1};
  state.leader = 1;
  state.leader_epoch = 5;
  must(partition->lead(state, 1));
  EXPECT_EQ(append("a").epoch, Epoch(5));
  std::promise<bool> told;
  partition->when_on_disk(Offset(1), [&](bool ok) { told.set_value(ok); });
  partition->park(0);
  EXPECT_TRUE(told.get_future().get());
  EXPECT_FALSE(partition->takes_appends());
  EXPECT_EQ(partition->bounds().end, Offset(1));
  EXPECT_EQ(append("b", std::nullopt).epoch, Epoch(5));
  partition->park(0);
  state.leader_epoch = 6;
  must(partition->lead(state, 1));
  const broker::Appended last = append("c", std::nullopt);
  EXPECT_EQ(last.epoch, Epoch(6));
  EXPECT_EQ(last.base, Offset(2));
}

/// Else it would never get to the others.
TEST_F(ServedPartitionThreads, TakesNoBatchThatIsTooLongForOtherNodes) {
  TopicConfig config;
  must(config.set("max.message.bytes", "1000000000"));
  partition->configure(p->place("t"), config);
  const std::string large(std::size_t{100} << 20, 'x');
  EXPECT_EQ(append(large, std::nullopt).base, Offset(0));
  partition->replicate(1, {[] { FAIL() << "nothing was lost"; }, {}, {}});
  cluster::PartitionState state;
  state.replicas = state.isr = {1};
  state.leader = 1;
  must(partition->lead(state, 1));
  EXPECT_EQ(append(large, std::nullopt).error, kafka::ErrorCode::kMessageTooLarge);
  EXPECT_EQ(append(std::string_view(large).substr(100), std::nullopt).base, Offset(1));
}

TEST_F(ServedPartitionThreads, GoesOnWhereItEndedWhenAllIsTrimmed) {
  for (const char* value : {"a", "b", "c"})
    append(value);
  EXPECT_EQ(must(partition->trim(Offset(1))), Offset(1));
  EXPECT_EQ(must(partition->trim(Offset(0))), Offset(1));
  EXPECT_EQ(partition->trim(Offset(4)).error().code, Errc::kOutOfRange);
  EXPECT_EQ(partition->read(Offset(0), 1000, true, true).error().code, Errc::kOutOfRange);
  EXPECT_EQ(must(partition->trim(std::nullopt)), Offset(3));
  EXPECT_EQ(must(partition->read(Offset(3), 1000, true, true)).bytes, 0);
  EXPECT_EQ(append("d").base, Offset(3));
  EXPECT_EQ(partition->bounds().start, Offset(3));
  EXPECT_GT(must(partition->read(Offset(3), 1000, true, true)).bytes, 0);
}

TEST_F(ServedPartitionThreads, GoesOnUnderOtherConfigsAndInANewSegment) {
  append("a");
  TopicConfig config;
  must(config.set("max.message.bytes", "100"));
  partition->configure(p->place("t"), config);
  EXPECT_EQ(partition->bounds().end, Offset(1));
  EXPECT_EQ(append(std::string(200, 'x')).error, kafka::ErrorCode::kMessageTooLarge);
  must(partition->end_segment());
  EXPECT_EQ(append("b").base, Offset(1));
  EXPECT_EQ(must(partition->read(Offset(0), 1000, true, true)).segment, Offset(0));
  EXPECT_EQ(must(partition->read(Offset(1), 1000, true, true)).segment, Offset(1));
}

/// A record that is much larger than its batch.
TEST_F(ServedPartitionThreads, HasNoTimeForWhatIsMuchWhenDecompressed) {
  BatchBuilder builder;
  Compressor gzip(Codec::kGzip);
  builder.add(p->store->env().clock.now(), std::nullopt, std::string(5 << 20, 'x'));
  const MutableBytes large = must(builder.seal(Codec::kGzip, &gzip));
  ASSERT_LT(large.size(), 10'000U);
  const broker::Appended no = partition->append(large);
  EXPECT_TRUE(no.takes_long);
  EXPECT_EQ(no.error, kafka::ErrorCode::kInvalidRecord);
  EXPECT_EQ(partition->bounds().end, Offset(0));
  Buffer repacked;
  EXPECT_FALSE(partition->judge(large, broker::Rules::kClients, repacked));
  EXPECT_EQ(partition->append(large, broker::Rules::kClients, std::nullopt).base, Offset(0));

  TopicConfig compacted;
  must(compacted.set("cleanup.policy", "compact"));
  partition->configure(p->place("t"), compacted);
  const auto refused = partition->judge(large, broker::Rules::kClients, repacked);
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->message, "a compacted topic cannot accept a record without a key");
  EXPECT_FALSE(partition->judge(large, broker::Rules::kLocal, repacked));
  EXPECT_EQ(repacked.size(), 0U);
}

TEST_F(ServedPartitionThreads, TellsHowMuchItHasDecompressed) {
  BatchBuilder builder;
  Compressor gzip(Codec::kGzip);
  builder.add(p->store->env().clock.now(), std::nullopt, std::string(100'000, 'x'));
  const MutableBytes batch = must(builder.seal(Codec::kGzip, &gzip));
  EXPECT_TRUE(partition->append(batch, broker::Rules::kClients, 99'999).takes_long);
  const broker::Appended done = partition->append(batch, broker::Rules::kClients, 101'000);
  EXPECT_EQ(done.base, Offset(0));
  EXPECT_GT(done.unpacked_bytes, 100'000);
  EXPECT_EQ(append("plain").unpacked_bytes, 0);
}

/// A leader takes what it hears of for safe. Of a process that was killed there may be more in the
/// log than on the disk.
TEST_F(ServedPartitionThreads, AFollowerTellsOfNothingThatIsNotOnDisk) {
  append("a");
  partition->replicate(2, {[] {}, {}, {}});
  cluster::PartitionState state;
  state.replicas = state.isr = {1, 2};
  state.leader = 1;
  must(partition->follow(state));
  std::promise<bool> told;
  EXPECT_FALSE(partition->ask([&](bool soon) { told.set_value(soon); }));
  EXPECT_TRUE(told.get_future().get());
  const auto ask = partition->ask([](bool) { FAIL() << "all is on disk"; });
  ASSERT_TRUE(ask);
  EXPECT_EQ(ask->offset, Offset(1));
}

/// Nobody knows when there will be enough again: who waits is told, and tries again.
TEST_F(ServedPartitionThreads, WhoWaitsIsToldWhenTooFewAreInSync) {
  partition->replicate(1, {[] {}, {}, {}});
  cluster::PartitionState state;
  state.replicas = state.isr = {1, 2};
  state.leader = 1;
  must(partition->lead(state, 2));
  EXPECT_TRUE(partition->enough_in_sync());
  const Offset upto = append("a").upto;
  EXPECT_EQ(upto, Offset(1));
  std::promise<bool> told;
  partition->when_on_disk(upto, [&](bool ok) { told.set_value(ok); });
  auto answer = told.get_future();
  EXPECT_EQ(answer.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  state.isr = {1};
  state.partition_epoch = 1;
  must(partition->lead(state, 2));
  ASSERT_EQ(answer.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  EXPECT_FALSE(answer.get());
  EXPECT_FALSE(partition->enough_in_sync());
}

/// Who fails them may hold what who waits wants.
TEST_F(ServedPartitionThreads, WhoWaitsIsToldInAnotherThreadWhenItMayBeReplaced) {
  partition->replicate(1, {[] {}, {}, {}});
  cluster::PartitionState state;
  state.replicas = state.isr = {1, 2};
  state.leader = 1;
  must(partition->lead(state, 1));
  std::promise<std::pair<bool, std::thread::id>> told;
  partition->when_on_disk(append("a").upto,
                          [&](bool ok) { told.set_value({ok, std::this_thread::get_id()}); });
  partition->suspend(true);
  const auto [ok, thread] = told.get_future().get();
  EXPECT_FALSE(ok);
  EXPECT_NE(thread, std::this_thread::get_id());
}

/// What stands behind a transaction's last marker stays open for ever.
TEST_F(ServedPartitionThreads, TakesNothingOfATransactionThatEndedWhileItsCoordinatorWasAsked) {
  const auto write = [&] {
    BatchBuilder builder;
    builder.add(p->store->env().clock.now(), std::nullopt, "a");
    builder.set_producer(7, 0, 0);
    const MutableBytes batch = must(builder.seal(Codec::kNone, nullptr));
    set_transactional(batch);
    return partition->append(batch);
  };
  EXPECT_TRUE(write().not_admitted);
  const std::uint64_t question = partition->begin_admission(7);
  EXPECT_EQ(partition->end_transaction({7, 0, 0, false}).base, Offset(0));
  partition->end_admission(question, 0, true);
  EXPECT_TRUE(write().not_admitted);
  EXPECT_EQ(partition->bounds().end, Offset(1));
  EXPECT_EQ(partition->bounds().stable, Offset(1));
  partition->end_admission(partition->begin_admission(7), 0, true);
  EXPECT_EQ(write().base, Offset(1));
  EXPECT_EQ(partition->bounds().stable, Offset(1));
  EXPECT_EQ(partition->end_transaction({7, 0, 0, true}).base, Offset(2));
  EXPECT_EQ(partition->bounds().stable, Offset(3));
}

/// As far as the disk knew the high watermark, with one replica in sync where two are needed.
TEST_F(ServedPartitionThreads, WhatWasAcknowledgedIsReadAfterARestart) {
  for (const char* value : {"a", "b", "c"})
    append(value);
  begin_again();
  partition->replicate(1, {[] {}, {}, {}});
  partition->know_high({Offset(2)});
  cluster::PartitionState state;
  state.replicas = {1, 2};
  state.isr = {1};
  state.leader = 1;
  state.leader_epoch = 1;
  must(partition->lead(state, 2));
  EXPECT_EQ(partition->bounds().end, Offset(2));
  EXPECT_EQ(partition->standing(), broker::Partition::Standing::kSettling);
  const auto size = static_cast<std::int64_t>(batch_starts(log_file())[2]);
  EXPECT_EQ(must(partition->read(Offset(0), 1000, true, false)).bytes, size);
  EXPECT_EQ(partition->high_for_disk().offset, Offset(2));
}

/// Until all of it is here again, whatever the log has meanwhile.
TEST_F(ServedPartitionThreads, ALogThatLostItsEndSaysSo) {
  append("a");
  begin_again();
  partition->replicate(1, {[] {}, {}, {}});
  partition->know_high({Offset(5)});
  cluster::PartitionState state;
  state.replicas = {1, 2};
  state.leader = cluster::kNobody;
  state.leader_epoch = 3;
  must(partition->follow(state));
  const auto log = must(partition->tell_log());
  EXPECT_EQ(std::tuple(log.partition, log.leader_epoch, log.last, log.end, log.high, log.unsure),
            std::tuple(0, 3, Epoch(0), Offset(1), Offset(5), false));
  state.leader = 2;
  must(partition->follow(state));
  EXPECT_EQ(partition->high_for_disk().offset, Offset(5));
  broker::ReplicaNews more;
  more.high = Offset(9);
  hears(next_ask(), more);
  EXPECT_EQ(partition->high_for_disk().offset, Offset(9));
  state.isr = {1, 2};
  must(partition->follow(state));
  EXPECT_EQ(partition->high_for_disk().offset, Offset(1));
  std::ofstream(file("spool.cut-1")) << "half a batch";
  EXPECT_TRUE(must(partition->tell_log()).unsure);
}

/// Nobody may have them but this node.
TEST_F(ServedPartitionThreads, RetentionLeavesWhatOthersHaveNotGotYet) {
  p->tune = [](PartitionPlace& place) {
    place.config.segment_bytes = 100;
    place.config.retention_bytes = 300;
  };
  begin_again();
  partition->replicate(1, {[] {}, {}, {}});
  cluster::PartitionState state;
  state.replicas = {1, 2};
  state.isr = {1};
  state.leader = 1;
  must(partition->lead(state, 2));
  for (int n = 0; n < 50; ++n)
    EXPECT_EQ(append("a record of some length", std::nullopt).base, Offset(n));
  EXPECT_EQ(partition->bounds().start, Offset(0));
  EXPECT_EQ(partition->bounds().end, Offset(0));
  EXPECT_TRUE(exists(log_file(0)));
  state.partition_epoch = 1;
  must(partition->lead(state, 1));
  std::promise<bool> told;
  partition->when_on_disk(append("more", std::nullopt).upto, [&](bool ok) { told.set_value(ok); });
  EXPECT_TRUE(told.get_future().get());
  append("more", std::nullopt);
  EXPECT_TRUE(exists(log_file(0))) << "until a majority agrees";
  EXPECT_TRUE(partition->set_agreed_start(Offset(40)));
  must(partition->trim_to_agreed_start());
  EXPECT_FALSE(exists(log_file(0)));
}

/// Leadership may go and come back between an append and the question whether it is on disk.
TEST_F(ServedPartitionThreads, ARecordThatWasReplacedIsNotAcknowledged) {
  partition->replicate(1, {[] {}, {}, {}});
  cluster::PartitionState state;
  state.replicas = state.isr = {1};
  state.leader = 1;
  state.leader_epoch = 5;
  must(partition->lead(state, 1));
  const broker::Appended first = append("a", std::nullopt);
  state.leader = 2;
  state.leader_epoch = 6;
  must(partition->follow(state));
  broker::ReplicaNews nothing;
  nothing.diverging = cluster::EpochEnd{Epoch(4), Offset(0)};
  hears(next_ask(), nothing);
  const auto acknowledged = [&](const broker::Appended& a) {
    std::promise<bool> told;
    partition->when_on_disk(a.upto, [&](bool ok) { told.set_value(ok); }, a.epoch);
    return told.get_future().get();
  };
  state.leader = 1;
  state.leader_epoch = 7;
  must(partition->lead(state, 1));
  EXPECT_FALSE(acknowledged(first));
  const broker::Appended second = append("b", std::nullopt);
  EXPECT_EQ(second.base, first.base);
  EXPECT_FALSE(acknowledged(first));
  EXPECT_TRUE(acknowledged(second));
}

/// Its followers may have more by now, under that epoch.
TEST_F(ServedPartitionThreads, WhoLostRecordsLeadsNotOnInTheSameEpoch) {
  std::promise<void> lost;
  partition->replicate(1, {[&] { lost.set_value(); }, {}, {}});
  cluster::PartitionState state;
  state.replicas = state.isr = {1, 2};
  state.leader = 1;
  state.leader_epoch = 5;
  must(partition->lead(state, 1));
  append("a", std::nullopt);
  fs.plan({Call::kSync, 1, EIO, false, ".log"});
  append("b", std::nullopt);
  lost.get_future().get();
  state.partition_epoch = 1;
  EXPECT_FALSE(partition->lead(state, 1));
  state.leader_epoch = 6;
  must(partition->lead(state, 1));
  EXPECT_EQ(append("c", std::nullopt).epoch, Epoch(6));
}

/// A disk may lose the newest records without a trace. One that is not eligible was left out when
/// this leader was elected.
TEST_F(ServedPartitionThreads, ALeaderThatLacksWhatWasAcknowledgedLeavesItToOneThatHasIt) {
  std::promise<void> lost;
  partition->replicate(1, {[&] { lost.set_value(); }, {}, {}});
  cluster::PartitionState state;
  state.replicas = {1, 2, 3};
  state.isr = {1};
  state.eligible = {2};
  state.leader = 1;
  state.leader_epoch = 5;
  must(partition->lead(state, 2));
  append("a", std::nullopt);
  broker::ReplicaAsk ask;
  ask.leader_epoch = 5;
  ask.last = Epoch(5);
  ask.offset = ask.high = Offset(2);
  const auto told = [&](cluster::NodeId id) { return partition->tell(id, 1, ask, 1000, 0); };
  EXPECT_EQ(told(3).diverging, (cluster::EpochEnd{Epoch(5), Offset(1)}));
  ask.high = Offset(1);
  EXPECT_EQ(told(2).error, kafka::ErrorCode::kNone);
  ask.high = Offset(2);
  EXPECT_EQ(told(2).error, kafka::ErrorCode::kNotLeaderOrFollower);
  lost.get_future().get();
  EXPECT_EQ(partition->standing(), broker::Partition::Standing::kElsewhere);
  EXPECT_FALSE(partition->lead(state, 2));
}

/// Also when it is opened again, or leads: else it would give offsets that others gave before.
TEST_F(ServedPartitionThreads, AFollowerBeginsWhereItsLeadersLogStarts) {
  cluster::PartitionState state;
  state.replicas = state.isr = {1, 2};
  const auto follow = [&](std::int32_t epoch) {
    partition->replicate(2, {[] {}, {}, {}});
    state.leader = 1;
    state.leader_epoch = epoch;
    must(partition->follow(state));
    return next_ask();
  };
  const auto bounds = [&] {
    return std::pair(partition->bounds().start.value(), partition->log_end().value());
  };
  append("a");
  append("b");
  broker::ReplicaNews expired;
  expired.error = kafka::ErrorCode::kOffsetOutOfRange;
  expired.log_start = Offset(150);
  hears(follow(1), expired);
  EXPECT_EQ(bounds(), std::pair(150L, 150L));
  begin_again();
  const broker::ReplicaAsk ask = follow(2);
  EXPECT_EQ(bounds(), std::pair(150L, 150L));
  EXPECT_EQ(std::tuple(ask.offset, ask.start, ask.last),
            std::tuple(Offset(150), Offset(150), Epoch(-1)));
  state.leader = 2;
  state.leader_epoch = 3;
  must(partition->lead(state, 1));
  EXPECT_EQ(append("c").base, Offset(150));

  // The next leader has a log that ends before this one starts.
  broker::ReplicaNews shorter;
  shorter.diverging = cluster::EpochEnd{Epoch(2), Offset(20)};
  shorter.log_start = Offset(10);
  hears(follow(4), shorter);
  EXPECT_EQ(bounds(), std::pair(10L, 10L));
  EXPECT_EQ(p->notices.back(),
            "t-0: truncating fully and restarting at offset 10: the leader does not have offsets "
            "150 to 150; they are kept in "
            "'" +
                folder() + "/spool.cut-*'");
  EXPECT_TRUE(exists(file("spool.cut-150")));
  EXPECT_FALSE(exists(file("spool.cut-0"))) << "what has expired is no loss";
  Batch batch(kStart, {"d"});
  place_batch(batch.bytes(), Offset(10), Epoch(4));
  broker::ReplicaNews records;
  records.records = std::string(as_text(batch.bytes()));
  hears(follow(4), records);
  EXPECT_EQ(bounds(), std::pair(10L, 11L));
  EXPECT_EQ(follow(4).last, Epoch(4));

  // All of this log has expired, so the leader no longer knows its epoch.
  broker::ReplicaNews emptied;
  emptied.diverging = cluster::EpochEnd{Epoch(4), Offset(11)};
  emptied.log_start = Offset(11);
  hears(follow(5), emptied);
  EXPECT_EQ(bounds(), std::pair(11L, 11L));
  EXPECT_FALSE(exists(file("spool.cut-10")));
}

}  // namespace
}  // namespace spool::test
