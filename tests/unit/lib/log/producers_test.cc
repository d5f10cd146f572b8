#include "log/producers.h"

#include <limits>

#include <gtest/gtest.h>

#include "log/producer_replay.h"
#include "support/compact_fixture.h"

namespace spool::test {
namespace {

using Verdict = Producers::Verdict;

BatchHeader batch(std::int64_t producer, std::int16_t epoch, std::int32_t sequence,
                  std::int32_t count, std::int64_t base = 0) {
  BatchHeader h;
  h.producer_id = producer;
  h.producer_epoch = epoch;
  h.base_sequence = sequence;
  h.last_offset_delta = count - 1;
  h.count = count;
  h.base_offset = Offset(base);
  return h;
}

TEST(Producers, OneIsTakenAsItFirstComes) {
  const Producers p;
  EXPECT_EQ(p.judge(batch(-1, -1, -1, 3)).verdict, Verdict::kAppend);
  EXPECT_EQ(p.judge(batch(7, 0, 0, 3)).verdict, Verdict::kAppend);
  EXPECT_EQ(p.judge(batch(7, 0, 55, 3)).verdict, Verdict::kAppend);
}

TEST(Producers, TheNextSequenceIsDueAndTheLastFiveAreKnown) {
  Producers p;
  for (int i = 0; i < 8; ++i) {
    const BatchHeader next = batch(7, 0, i * 10, 10, i * 10);
    ASSERT_EQ(p.judge(next).verdict, Verdict::kAppend) << i;
    p.note(next);
  }
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(p.judge(batch(7, 0, i * 10, 10)).verdict, Verdict::kOutOfOrder) << i;
  for (int i = 3; i < 8; ++i) {
    const auto judged = p.judge(batch(7, 0, i * 10, 10));
    EXPECT_EQ(judged.verdict, Verdict::kDuplicate) << i;
    EXPECT_EQ(judged.stored.base_offset, Offset(i * 10));
  }
  EXPECT_EQ(p.judge(batch(7, 0, 70, 9)).verdict, Verdict::kOutOfOrder);
  EXPECT_EQ(p.judge(batch(7, 0, 81, 1)).verdict, Verdict::kOutOfOrder);
  EXPECT_EQ(p.judge(batch(8, 0, 81, 1)).verdict, Verdict::kAppend);
}

TEST(Producers, ANewEpochBeginsWithZeroAndFencesTheOneBefore) {
  Producers p;
  p.note(batch(7, 1, 0, 10));
  EXPECT_EQ(p.judge(batch(7, 0, 10, 1)).verdict, Verdict::kFenced);
  EXPECT_EQ(p.judge(batch(7, 2, 10, 1)).verdict, Verdict::kOutOfOrder);
  EXPECT_EQ(p.judge(batch(7, 2, 0, 1)).verdict, Verdict::kAppend);
  p.note(batch(7, 2, 0, 1));
  EXPECT_EQ(p.judge(batch(7, 1, 0, 10)).verdict, Verdict::kFenced);
}

TEST(Producers, SequencesGoOnFromZeroBehindTheGreatest) {
  constexpr std::int32_t kMax = std::numeric_limits<std::int32_t>::max();
  EXPECT_EQ(Producers::sequence_after(kMax, 1), 0);
  EXPECT_EQ(Producers::sequence_after(kMax - 3, 10), 6);
  Producers p;
  p.note(batch(7, 0, kMax - 3, 10));
  EXPECT_EQ(p.judge(batch(7, 0, 6, 2)).verdict, Verdict::kAppend);
  EXPECT_EQ(p.judge(batch(7, 0, 7, 2)).verdict, Verdict::kOutOfOrder);
}

TEST(Producers, ThoseThatWroteLongAgoAreForgotten) {
  Producers p;
  ProducerReplay replay;
  constexpr auto kMany = static_cast<std::int64_t>(3 * ProducerExpiry::kIdempotentMax);
  for (std::int64_t id = 0; id < kMany; ++id) {
    BatchHeader h = batch(id, 0, 0, 1, id);
    if (id == 1) h.attributes = batch_attribute::kTransactional;
    p.note(h);
    (void)replay.note({h, {}});
  }
  ProducerReplay again;
  must(again.load(replay.snapshot(), "a snapshot"));
  for (const std::int64_t id : replay.expire({.idempotent_ms = -1}, kNoTimestamp))
    p.forget(id);
  EXPECT_EQ(p.judge(batch(kMany - 1, 0, 0, 1)).verdict, Verdict::kDuplicate);
  EXPECT_EQ(p.judge(batch(1, 0, 0, 1)).verdict, Verdict::kDuplicate);
  EXPECT_EQ(p.judge(batch(2, 0, 5, 1)).verdict, Verdict::kAppend);
  EXPECT_EQ(again.producers().size(), ProducerExpiry::kIdempotentMax + 1);
  EXPECT_TRUE(again.producers().contains(1));
  EXPECT_TRUE(again.producers().contains(kMany - 1));
  EXPECT_FALSE(again.producers().contains(2));
}

class ProducersOfALog : public CompactTest {};

TEST_F(ProducersOfALog, ABaseOffsetThatGrewHidesNoneOfTheBatchesBehindIt) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 3; ++i)
    put_as(*appender, 7, false, {{"k", "v"}});
  flip_bit(log_file(), batch_starts(log_file())[1] + 5);
  const PartitionPlace place = p->place("t");
  const auto files = must(list_partition(posix_fs(), place.dir));
  const auto replay = must(replay_producers(p->store->env(), place, files, Offset(3)));
  EXPECT_EQ(replay.producers().at(7).last_sequence, 2);
}

}  // namespace
}  // namespace spool::test
