/// Compaction: what survives, by Kafka's rules, and what stands on disk afterwards.

#include "log/compaction/compact.h"

#include <gtest/gtest.h>

#include "log/check/verify.h"
#include "log/checkpoint.h"
#include "log/compaction/key_map.h"
#include "support/compact_fixture.h"
#include "support/fault_fs.h"

namespace spool::test {
namespace {

constexpr std::int64_t kHour = 3'600'000;

TEST(KeyMap, KeepsTheNewestOffsetOfEachKey) {
  KeyMap map(1000, 30);
  map.clear(Offset(100));
  EXPECT_FALSE(map.find("a"));
  EXPECT_TRUE(map.put("a", Offset(100)));
  EXPECT_TRUE(map.put("", Offset(101)));
  EXPECT_TRUE(map.put("a", Offset(102)));
  EXPECT_EQ(map.find("a"), Offset(102));
  EXPECT_EQ(map.find(""), Offset(101));
  EXPECT_EQ(map.size(), 2U);
  map.clear(Offset(0));
  EXPECT_FALSE(map.find("a"));
}

TEST(KeyMap, FullOrTooFarIsSaidAndChangesNothing) {
  KeyMap map(1000, 1'000'000);
  map.clear(Offset(10));
  std::size_t n = 0;
  while (map.put(std::to_string(n), Offset(10 + static_cast<std::int64_t>(n))))
    ++n;
  EXPECT_EQ(n, map.capacity());
  EXPECT_EQ(n, 40U) << "of 50 places of 20 bytes";
  for (std::size_t i = 0; i < n; ++i)
    EXPECT_EQ(map.find(std::to_string(i)), Offset(10 + static_cast<std::int64_t>(i)));
  EXPECT_FALSE(map.find("another"));
  EXPECT_TRUE(map.put("0", Offset(500))) << "one that is there has its place";
  EXPECT_FALSE(map.put("0", Offset(std::int64_t{1} << 33)));
  EXPECT_EQ(map.find("0"), Offset(500));
}

TEST_F(CompactTest, OfEachKeyTheNewestStaysAtItsOffset) {
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}, {"b", "1"}, {"a", "2"}});
  put(*appender, {{"b", "2"}, {"c", "1"}});
  const auto done = run(*p);
  EXPECT_EQ(text(*p), "2:a=2 3:b=2 4:c=1 ");
  EXPECT_EQ(done.records_removed, 2);
  EXPECT_EQ(done.passes, 1);
  EXPECT_EQ(slurp(root + "/cleaner-offset-checkpoint"), "0\n1\nt 0 5\n");
  // Again: nothing to do, and what comes later is compacted with what is there.
  EXPECT_EQ(run(*p).segments_before, 0);
  put(*appender, {{"a", "3"}, {"d", "1"}});
  (void)run(*p);
  EXPECT_EQ(text(*p), "3:b=2 4:c=1 5:a=3 6:d=1 ");
  EXPECT_TRUE(files(".cleaned").empty());
  EXPECT_TRUE(files(".swap").empty());
}

TEST_F(CompactTest, WhatComesBehindACutIsNew) {
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}, {"b", "1"}});
  put(*appender, {{"c", "1"}});
  (void)run(*p);
  EXPECT_EQ(slurp(root + "/cleaner-offset-checkpoint"), "0\n1\nt 0 3\n");
  must(appender->cut_back(Offset(2)));
  EXPECT_EQ(slurp(root + "/cleaner-offset-checkpoint"), "0\n1\nt 0 2\n");
  // Where it counted as compacted the older value would outlive its tombstone.
  put(*appender, {{"a", std::nullopt}});
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:b=1 2:a=null ");
  must(appender->begin_anew(Offset(1), false));
  EXPECT_EQ(slurp(root + "/cleaner-offset-checkpoint"), "0\n0\n");
}

TEST_F(CompactTest, TheSegmentThatIsAppendedToIsNotTouched) {
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}, {"a", "2"}});
  const auto done = run(*p, false);
  EXPECT_EQ(done.passes, 0);
  EXPECT_EQ(text(*p), "0:a=1 1:a=2 ");
  must(appender->end_segment());
  must(appender->end_segment());
  put(*appender, {{"a", "3"}, {"a", "4"}});
  (void)run(*p, false);
  EXPECT_EQ(text(*p), "1:a=2 2:a=3 3:a=4 ");
}

TEST_F(CompactTest, RecordsWithoutAKeyGo) {
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{std::nullopt, "x"}, {"a", "1"}, {std::nullopt, "y"}});
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:a=1 ");
}

TEST_F(CompactTest, ATombstoneStaysUntilItsHorizon) {
  rules.delete_retention_ms = kHour;
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}, {"b", "1"}, {"a", std::nullopt}});
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:b=1 2:a=null ");
  const auto marked = batches(*p).front();
  EXPECT_EQ(marked.attributes, batch_attribute::kDeleteHorizon);
  EXPECT_EQ(marked.base_timestamp, kStart + kHour);
  EXPECT_EQ(marked.max_timestamp, kStart);
  EXPECT_EQ(p->read("t").records.front().timestamp, kStart.value()) << "records keep their time";
  clock.set(kStart + kHour - 1);
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:b=1 2:a=null ");
  EXPECT_EQ(batches(*p).front().base_timestamp, kStart + kHour) << "set once";
  clock.set(kStart + kHour);
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:b=1 ");
}

TEST_F(CompactTest, ATombstoneMayStayForEver) {
  rules.delete_retention_ms = std::numeric_limits<std::int64_t>::max();
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}, {"b", "1"}, {"a", std::nullopt}});
  (void)run(*p);
  EXPECT_EQ(batches(*p).front().base_timestamp.value(), rules.delete_retention_ms);
  clock.set(kStart + 1'000'000 * kHour);
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:b=1 2:a=null ");
  EXPECT_EQ(p->read("t").records.back().timestamp, kStart.value());
}

TEST_F(CompactTest, TheEndOfWhatIsCompactedStaysAsAnEmptyBatch) {
  rules.delete_retention_ms = 0;
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}});
  put(*appender, {{"a", std::nullopt}});
  (void)run(*p);
  clock.set(kStart + 1);
  (void)run(*p);
  EXPECT_EQ(text(*p), "");
  const auto left = batches(*p);
  ASSERT_EQ(left.size(), 1U);
  EXPECT_EQ(left[0].base_offset, Offset(1));
  EXPECT_EQ(left[0].count, 0);
  EXPECT_EQ(left[0].size(), 61);
  EXPECT_EQ(must(view_partition(p->store->env(), p->place("t"))).log_end, Offset(2));
  put(*appender, {{"b", "1"}});
  EXPECT_EQ(text(*new_process()), "2:b=1 ");
}

TEST_F(CompactTest, SmallSegmentsBecomeOne) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 30; ++i) {
    put(*appender, {{"k" + std::to_string(i % 3), std::string(200, 'v') + std::to_string(i)}});
  }
  const auto before = files(".log").size();
  EXPECT_GE(before, 10U);
  (void)run(*p);
  // Groups are made by the sizes before; the next run sees the small ones.
  const auto done = run(*p);
  EXPECT_LE(files(".log").size(), 5U);
  EXPECT_GT(done.segments_before, done.segments_after);
  EXPECT_EQ(p->read("t").records.size(), 3U);
  EXPECT_EQ(p->read("t").records.back().offset, 29);
}

/// What a server noted of producers where a segment begins goes with the segment.
TEST_F(CompactTest, SnapshotsOfReplacedSegmentsGo) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 20; ++i)
    put(*appender, {{"a", std::string(200, 'v')}});
  for (const std::string& log : files(".log"))
    spew(file(log.substr(0, 20) + ".snapshot"), "");
  const std::size_t before = files(".snapshot").size();
  (void)run(*p, false);
  (void)run(*p, false);  // it sees the small ones
  std::vector<std::string> kept;
  for (const std::string& log : files(".log"))
    kept.push_back(log.substr(0, 20) + ".snapshot");
  EXPECT_LT(kept.size(), before);
  EXPECT_EQ(files(".snapshot"), kept);
}

TEST_F(CompactTest, EveryCodecIsKept) {
  for (const Codec codec : {Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    std::filesystem::remove_all(root);
    auto p = with_topic();
    auto appender = p->appender("t");
    put(*appender, {{"a", "1"}, {"b", std::string(300, 'b')}, {"a", "2"}}, codec);
    put(*appender, {{"c", "1"}}, codec);
    (void)run(*p);
    EXPECT_EQ(p->read("t").values(), (std::vector<std::string>{std::string(300, 'b'), "2", "1"}));
    for (const BatchHeader& h : batches(*p))
      EXPECT_EQ(h.codec(), codec);
  }
}

TEST_F(CompactTest, KeysThatDoNotFitIntoMemoryTakeMorePasses) {
  rules.map_bytes = 2000;  // 80 keys
  auto p = with_topic();
  auto appender = p->appender("t");
  std::map<std::string, std::string> newest;
  for (int i = 0; i < 1000; ++i) {
    const std::string key = "k" + std::to_string(i * 7 % 400);
    newest[key] = std::to_string(i);
    put(*appender, {{key, std::to_string(i)}});
  }
  const auto done = run(*p);
  EXPECT_GE(done.passes, 5);
  std::map<std::string, std::string> left;
  for (const Seen& s : p->read("t").records)
    EXPECT_TRUE(left.emplace(*s.key, *s.value).second) << *s.key;
  EXPECT_EQ(left, newest);
}

TEST_F(CompactTest, WhatIsYoungerThanTheMinimumLagStays) {
  rules.min_lag_ms = kHour;
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}, {"a", "2"}});
  must(appender->end_segment());
  clock.set(kStart + kHour / 2);
  put(*appender, {{"a", "3"}, {"a", "4"}});
  must(appender->end_segment());
  clock.set(kStart + kHour);
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:a=2 2:a=3 3:a=4 ");
  clock.set(kStart + 2 * kHour);
  (void)run(*p);
  EXPECT_EQ(text(*p), "3:a=4 ");
}

TEST_F(CompactTest, WhenItIsDueByRatioAndByTheMaximumLag) {
  auto p = with_topic();
  auto appender = p->appender("t");
  const auto due = [&] {
    const auto done = must(
        compact(p->store->env(), p->place("t"), rules, {.when_due = true, .end_segment = false}));
    return done.passes > 0;
  };
  EXPECT_FALSE(due()) << "nothing is there";
  put(*appender, {{"a", std::string(400, 'x')}, {"b", std::string(400, 'x')}});
  EXPECT_FALSE(due()) << "nothing is closed";
  must(appender->end_segment());
  EXPECT_EQ(plan(*p).dirty_ratio(), 1.0);
  EXPECT_TRUE(due());
  EXPECT_EQ(plan(*p).dirty_ratio(), 0.0);
  put(*appender, {{"c", std::string(400, 'x')}});
  must(appender->end_segment());
  EXPECT_NEAR(plan(*p).dirty_ratio(), 0.35, 0.05);
  EXPECT_FALSE(due()) << "one third is dirty, and half of it has to be";
  rules.max_lag_ms = kHour;
  clock.set(kStart + kHour);
  EXPECT_FALSE(due());
  clock.set(kStart + kHour + 1);
  EXPECT_TRUE(due());
}

TEST_F(CompactTest, AbortedRecordsGoAtOnceAndTheirMarkerLater) {
  rules.delete_retention_ms = kHour;
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "before"}});
  put_as(*appender, 7, true, {{"a", "aborted"}, {"b", "aborted"}});
  end(*appender, 7, false);
  put_as(*appender, 8, true, {{"c", "committed"}, {"c", "again"}});
  end(*appender, 8, true);
  put_as(*appender, 7, true, {{"d", "x"}});
  put_as(*appender, 8, true, {{"e", "x"}});
  end(*appender, 7, true);
  end(*appender, 8, true);
  (void)run(*p);
  const auto committed = p->read(p->place("t"), Offset(0), true);
  EXPECT_EQ(text(committed.records), "0:a=before 5:c=again 7:d=x 8:e=x ");
  EXPECT_EQ(text(*p), text(committed.records)) << "nothing aborted is left at all";
  const auto markers = [&] {
    std::vector<std::int64_t> out;
    for (const BatchHeader& h : batches(*p))
      if (h.control()) out.push_back(h.base_offset.value());
    return out;
  };
  EXPECT_EQ(markers(), (std::vector<std::int64_t>{3, 6, 9, 10}));
  // The second run finds no batch of the first transaction, and sets the horizon of its marker.
  put(*appender, {{"z", "1"}});
  (void)run(*p);
  EXPECT_EQ(markers(), (std::vector<std::int64_t>{3, 6, 9, 10}));
  clock.set(kStart + kHour);
  put(*appender, {{"z", "2"}});
  (void)run(*p);
  EXPECT_EQ(markers(), (std::vector<std::int64_t>{6, 9, 10}));
}

TEST_F(CompactTest, NothingBehindAnOpenTransactionIsTouched) {
  auto p = with_topic();
  auto appender = p->appender("t");
  put(*appender, {{"a", "1"}, {"a", "2"}});
  must(appender->end_segment());
  put_as(*appender, 7, true, {{"a", "3"}});
  put(*appender, {{"a", "4"}, {"a", "5"}});
  (void)run(*p);
  EXPECT_EQ(text(*p), "1:a=2 2:a=3 3:a=4 4:a=5 ");
  end(*appender, 7, false);
  (void)run(*p);
  EXPECT_EQ(text(*p), "4:a=5 ");
}

TEST_F(CompactTest, TheLastBatchOfAProducerStaysWithoutRecords) {
  auto p = with_topic();
  auto appender = p->appender("t");
  put_as(*appender, 5, false, {{"a", "1"}});
  put_as(*appender, 5, false, {{"a", "2"}});
  put_as(*appender, 6, false, {{"a", "3"}});
  put(*appender, {{"a", "4"}});
  (void)run(*p);
  EXPECT_EQ(text(*p), "3:a=4 ");
  std::vector<std::int64_t> producers;
  for (const BatchHeader& h : batches(*p))
    if (h.count == 0) producers.push_back(h.producer_id);
  EXPECT_EQ(producers, (std::vector<std::int64_t>{5, 6}));
  const auto replay =
      must(replay_producers(p->store->env(), p->place("t"), plan(*p).files, Offset(4)));
  EXPECT_EQ(replay.producers().at(5).last_sequence, 1);
  // When they have not been heard of for a day.
  rules.producers = CompactRules().producers;
  clock.set(kStart + 24 * kHour);
  (void)run(*p);
  EXPECT_EQ(batches(*p).size(), 1U);
}

TEST_F(CompactTest, DamageIsSaidAndNothingIsLostByIt) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 20; ++i)
    put(*appender, {{"a", std::string(200, 'v')}});
  const auto logs = files(".log");
  flip_bit(file(logs[1]), 100);
  const auto before = names_in(folder());
  const auto done = try_compact(*p);
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().code, Errc::kCorrupt);
  EXPECT_NE(done.error().context.find(logs[1]), std::string::npos) << done.error().context;
  // The roll that comes first supersedes the oldest producer snapshot.
  for (const std::string& name : before)
    EXPECT_TRUE(exists(file(name)) || name.ends_with(".snapshot")) << name;
}

/// Also where it is stopped anywhere: what it has written by then would keep a full disk full.
TEST_F(CompactTest, WhatDoesNotComeToItsEndLeavesNoFiles) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 20; ++i)
    put(*appender, {{"a", std::string(200, 'v')}, {"b" + std::to_string(i), "x"}});
  LogEnv env = p->store->env();
  int left = 0;
  env.stop = [&] { return left-- == 0; };
  std::size_t stopped = 0;
  for (int after = 0;; ++after) {
    left = after;
    const auto done = compact(env, p->place("t"), rules, {.end_segment = true});
    ASSERT_EQ(files(".cleaned"), std::vector<std::string>()) << after;
    if (done) break;
    ASSERT_EQ(done.error().code, Errc::kCancelled);
    ++stopped;
  }
  EXPECT_GT(stopped, 20U);
}

TEST_F(CompactTest, WithoutIndexesAndSnapshotsTheSameComesOut) {
  std::vector<std::string> texts;
  for (const bool without : {false, true}) {
    std::filesystem::remove_all(root);
    clock.set(kStart);
    auto p = with_topic();
    auto appender = p->appender("t");
    std::mt19937 random(17);
    for (int round = 0; round < 5; ++round) {
      for (int i = 0; i < 40; ++i) {
        const std::string key = "k" + std::to_string(random() % 20);
        put(*appender,
            {{key, random() % 4 == 0 ? std::nullopt : std::optional(std::to_string(i))}});
      }
      if (without)
        for (const std::string& name : names_in(folder()))
          if (name.ends_with("index") || name.ends_with(".snapshot"))
            std::filesystem::remove(file(name));
      (void)run(*p);
      clock.set(clock.now() + 10 * kHour);
    }
    texts.push_back(text(*new_process()));
  }
  EXPECT_EQ(texts[0], texts[1]);
}

TEST_F(CompactTest, VerifyFindsNothingToSay) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 200; ++i)
    put(*appender, {{"k" + std::to_string(i % 9), std::to_string(i)},
                    {"d" + std::to_string(i % 5), std::nullopt}});
  (void)run(*p);
  (void)run(*p);
  put(*appender, {{"last", "1"}});
  const PartitionPlace place = p->place("t");
  PartitionFacts facts;
  facts.compacted = true;
  PartitionCheck check(p->store->env(), place, facts, [](int) {});
  must(check.begin());
  VerifyProgress progress;
  for (std::size_t i = 0; i < check.segments(); ++i)
    must(check.check_segment(i, progress));
  must(check.finish());
  for (const Finding& f : check.findings())
    ADD_FAILURE() << f.file << ": " << f.what;
}

/// The first part of an aborted transaction is gone, and the entry that speaks of it is not.
TEST_F(CompactTest, VerifyKnowsThatATransactionMayHaveBegunEarlier) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 6; ++i)
    put_as(*appender, 7, true, {{"k", std::string(200, 'v')}});
  must(appender->end_segment());
  put_as(*appender, 7, true, {{"k", "v"}});
  const Offset marker = appender->end().next_offset;
  end(*appender, 7, false);
  (void)run(*p, false);
  ASSERT_GT(batches(*p).front().base_offset, Offset(0));
  const auto findings = [&](std::int64_t first) {
    std::string entry(34, '\0');
    auto* const at = reinterpret_cast<std::byte*>(entry.data());
    store_be<std::int64_t>(at + 2, 7);
    store_be<std::int64_t>(at + 10, first);
    store_be<std::int64_t>(at + 18, marker.value());
    store_be<std::int64_t>(at + 26, marker.value() + 1);
    spew(file(files(".log").back().substr(0, 20) + ".txnindex"), entry);
    PartitionFacts facts;
    facts.compacted = true;
    PartitionCheck check(p->store->env(), p->place("t"), facts, [](int) {});
    must(check.begin());
    VerifyProgress progress;
    for (std::size_t i = 0; i < check.segments(); ++i)
      must(check.check_segment(i, progress));
    must(check.finish());
    return check.findings().size();
  };
  EXPECT_EQ(findings(0), 0U);
  EXPECT_EQ(findings(marker.value()), 1U) << "it cannot have begun later";
}

TEST_F(CompactTest, TwoAtATimeAreOneAfterTheOther) {
  auto p = with_topic();
  auto appender = p->appender("t");
  for (int i = 0; i < 50; ++i)
    put(*appender, {{"a", std::to_string(i)}});
  auto q = new_process();
  (void)run(*p);
  (void)run(*q);
  EXPECT_EQ(text(*q), "49:a=49 ");
  // A topic that was deleted meanwhile.
  const PartitionPlace place = q->place("t");
  must(p->store->delete_topic(must(p->store->find_topic("t"))));
  (void)p->create("t", 1, {{"cleanup.policy", "compact"}});
  must(p->appender("t")->open());
  const auto done = compact(q->store->env(), place, rules, {});
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().code, Errc::kDeleted);
}

}  // namespace
}  // namespace spool::test
