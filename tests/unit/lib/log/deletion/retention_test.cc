/// Retention by age and size, with a clock that is told what time it is.

#include "log/deletion/retention.h"

#include <gtest/gtest.h>

#include "log/checkpoint.h"
#include "log/deletion/trim.h"
#include "log/epochs.h"
#include "log/lookup.h"
#include "support/fault_fs.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

constexpr std::int64_t kMinute = 60'000;
constexpr std::int64_t kAnHour = 60 * kMinute;

TEST(OverSize, TheOldestGoesWhileWhatIsLeftIsStillEnough) {
  const std::vector<std::int64_t> sizes{10, 10, 10, 10};
  EXPECT_EQ(over_size(sizes, -1, 1000), 0U) << "no limit";
  EXPECT_EQ(over_size(sizes, 40, 0), 0U);
  EXPECT_EQ(over_size(sizes, 31, 0), 1U) << "more than it may have, and one goes";
  EXPECT_EQ(over_size(sizes, 30, 0), 1U);
  EXPECT_EQ(over_size(sizes, 28, 0), 2U) << "28 and a sixteenth is 29";
  EXPECT_EQ(over_size(sizes, 0, 0), 4U);
}

TEST(OverSize, ALimitMayBeAsLargeAsANumberCanBe) {
  const std::vector<std::int64_t> sizes{10, 10, 10, 10};
  EXPECT_EQ(over_size(sizes, std::numeric_limits<std::int64_t>::max(), 1 << 30), 0U);
  EXPECT_EQ(over_size(sizes, 9'000'000'000'000'000'000, 1 << 30), 0U);
}

TEST(OverSize, RoomIsMadeForWhatTheNextSegmentGrowsTo) {
  const std::vector<std::int64_t> sizes{40, 40, 40};
  EXPECT_EQ(over_size(sizes, 160, 50), 0U);
  EXPECT_EQ(over_size(sizes, 160, 51), 1U);
  EXPECT_EQ(over_size(sizes, 100, 200), 3U) << "all that can";
}

// It would leave nothing of what is to be kept.
TEST(OverSize, ALargeSegmentStaysAsLongAsAPartOfItIsNeeded) {
  constexpr std::int64_t kMb = 1'000'000;
  // Under a small limit the smallest segments are large parts of it.
  EXPECT_EQ(over_size(std::vector{64 * kMb, 64 * kMb}, 100 * kMb, 64 * kMb), 1U);
  EXPECT_EQ(over_size(std::vector{64 * kMb}, 100 * kMb, 16 * kMb), 0U);
  EXPECT_EQ(over_size(std::vector{25 * kMb}, 10 * kMb, kMb), 0U);
  EXPECT_EQ(over_size(std::vector{25 * kMb, 5 * kMb}, 10 * kMb, kMb), 0U);
  EXPECT_EQ(over_size(std::vector{25 * kMb, 10 * kMb}, 10 * kMb, kMb), 1U);
  EXPECT_EQ(over_size(std::vector{5 * kMb, 5 * kMb}, 10 * kMb, 5 * kMb), 1U) << "large batches";
}

TEST(SegmentMs, FollowsTheRetention) {
  constexpr std::int64_t kDay = 24 * kAnHour;
  EXPECT_EQ(segment_ms_for(7 * kDay, -1), 7 * kDay);
  EXPECT_EQ(segment_ms_for(7 * kDay, 7 * kDay), 7 * kDay);
  EXPECT_EQ(segment_ms_for(7 * kDay, 10 * kAnHour), kAnHour);
  EXPECT_EQ(segment_ms_for(7 * kDay, 1000), kMinute);
  EXPECT_EQ(segment_ms_for(kMinute / 2, 1000), kMinute / 2);
}

TEST(SegmentBytes, FollowTheRetention) {
  EXPECT_EQ(segment_bytes_for(1 << 30, -1), 1 << 30);
  EXPECT_EQ(segment_bytes_for(1 << 30, std::int64_t{400} << 20), 10 << 20);
  EXPECT_EQ(segment_bytes_for(1 << 20, std::int64_t{400} << 20), 1 << 20);
  EXPECT_EQ(segment_bytes_for(1 << 30, 1000), 64 << 10);
}

class RetentionTest : public LogTest {
 protected:
  PartitionView view(Process& p) { return must(view_partition(p.store->env(), p.place("t"))); }
  std::int64_t bytes(Process& p) { return partition_bytes(p.store->env(), p.place("t"), view(p)); }
  /// Of the whole folder, indexes too.
  std::int64_t folder_bytes() {
    std::int64_t sum = 0;
    for (const std::string& name : names_in(folder()))
      sum += static_cast<std::int64_t>(std::filesystem::file_size(file(name)));
    return sum;
  }
  /// A segment a batch: ten records each, a minute apart by their timestamps and by the clock.
  void fill(Process& p, Appender& appender, int from, int to) {
    (void)p;
    for (int n = from; n < to; n += 10) {
      must(append(appender, numbered("value-that-is-longer-", n, n + 10), clock.now()));
      clock.set(clock.now() + kMinute);
    }
  }
  void keep(std::int64_t ms, std::int64_t bytes) {
    tune = [=](PartitionPlace& place) {
      place.config.segment_bytes = 100;
      place.config.retention_ms = ms;
      place.config.retention_bytes = bytes;
    };
  }
};

TEST_F(RetentionTest, ByAgeWholeSegmentsGoWithTheRollBehindThem) {
  keep(10 * kMinute, -1);
  auto p = new_process();
  (void)p->create("t");
  auto appender = p->appender("t");
  fill(*p, *appender, 0, 110);
  EXPECT_EQ(view(*p).log_start, Offset(0)) << "ten minutes old and not older";
  fill(*p, *appender, 110, 200);
  const auto after = view(*p);
  // The append at minute 19 found those of minutes 0 to 8 older than ten minutes.
  EXPECT_EQ(after.log_start, Offset(90));
  EXPECT_EQ(after.log_end, Offset(200));
  EXPECT_FALSE(exists(log_file(80)));
  EXPECT_FALSE(exists(log_file(80, ".index")));
  EXPECT_FALSE(exists(log_file(80, ".timeindex")));
  EXPECT_EQ(slurp(file("leader-epoch-checkpoint")), "0\n1\n0 90\n");
  EXPECT_EQ(p->read("t").values(), numbered("value-that-is-longer-", 90, 200));
  EXPECT_TRUE(p->notices.empty());
}

TEST_F(RetentionTest, TheNewestRecordOfASegmentDecides) {
  keep(10 * kMinute, -1);
  auto p = new_process();
  (void)p->create("t");
  auto appender = p->appender("t");
  const TimestampMs begin = clock.now();
  must(append(*appender, numbered("value-that-is-longer-", 0, 10), begin));
  must(append(*appender, numbered("value-that-is-longer-", 10, 20), begin + kAnHour));
  must(append(*appender, numbered("value-that-is-longer-", 20, 30), begin));
  clock.set(begin + 20 * kMinute);
  must(append(*appender, numbered("value-that-is-longer-", 30, 40), clock.now()));
  // Segment 20 is old, but 10 is not and stands before it.
  EXPECT_EQ(view(*p).log_start, Offset(10));
}

TEST_F(RetentionTest, WhereNoRecordHasATimeTheFileHas) {
  keep(10 * kMinute, -1);
  auto p = new_process();
  (void)p->create("t");
  auto appender = p->appender("t");
  for (int n = 0; n < 40; n += 10)
    must(append(*appender, numbered("value-that-is-longer-", n, n + 10),
                n == 20 ? kStart : kNoTimestamp));
  clock.set(TimestampMs(must(posix_fs().stat(log_file(30))).modified + kMinute));
  const auto expired = [&] { return must(expire(p->store->env(), p->place("t"))).segments; };
  EXPECT_EQ(expired(), 0);
  const auto modified = std::filesystem::last_write_time(log_file(0));
  std::filesystem::last_write_time(log_file(0), modified - std::chrono::minutes(8));
  EXPECT_EQ(expired(), 0);
  std::filesystem::last_write_time(log_file(0), modified - std::chrono::minutes(10));
  EXPECT_EQ(expired(), 1);
  EXPECT_EQ(view(*p).log_start, Offset(10));
  std::filesystem::last_write_time(log_file(10), modified - std::chrono::minutes(10));
  EXPECT_EQ(expired(), 2) << "the one behind it has a time";
}

TEST_F(RetentionTest, ALogThatHasNothingNewLosesItAllWithTheNextAppend) {
  tune = [](PartitionPlace& place) { place.config.retention_ms = kAnHour; };
  auto p = new_process();
  (void)p->create("t");
  {
    auto appender = p->appender("t");
    must(append(*appender, {"old"}, clock.now()));
    clock.set(clock.now() + kAnHour);
    must(append(*appender, {"an hour later"}, clock.now()));
    EXPECT_EQ(view(*p).log_start, Offset(0)) << "the segment is not all old";
  }
  clock.set(clock.now() + kAnHour + 1);
  must(append(*new_process()->appender("t"), {"new"}, clock.now()));
  EXPECT_EQ(p->read("t").values(), std::vector<std::string>{"new"});
  EXPECT_EQ(view(*p).log_start, Offset(2));
}

TEST_F(RetentionTest, AnAppenderThatStaysOpenLooksEveryFiveMinutes) {
  tune = [](PartitionPlace& place) { place.config.retention_ms = 1000; };
  auto p = new_process();
  (void)p->create("t");
  auto appender = p->appender("t");
  const TimestampMs begin = clock.now();
  must(append(*appender, {"a"}, begin));
  clock.set(begin + 4 * kMinute);
  must(append(*appender, {"b"}, begin));
  EXPECT_EQ(view(*p).log_start, Offset(0));
  clock.set(begin + 5 * kMinute);
  must(append(*appender, {"c"}, clock.now()));
  EXPECT_EQ(view(*p).log_start, Offset(2));
  // A clock that steps back does not stop it.
  clock.set(begin - kAnHour);
  must(append(*appender, {"d"}, begin - kAnHour));
  clock.set(begin + kAnHour);
  must(append(*appender, {"e"}, clock.now()));
  EXPECT_EQ(p->read("t").values(), std::vector<std::string>{"e"});
}

// As `tail -f | spool produce` does, for weeks.
TEST_F(RetentionTest, AnAppenderThatStaysOpenGoesByTheConfigsOfNow) {
  auto p = new_process();
  (void)p->create("t", 1, {{"retention.bytes", "300000"}});
  auto appender = p->appender("t");
  const PartitionPlace place = p->place("t");
  const auto write = [&] {
    for (int i = 0; i < 100; ++i)
      must(append(*appender, {std::string(10'000, 'v')}, clock.now()));
    return must(view_partition(p->store->env(), place)).log_start;
  };
  const Offset start = write();
  EXPECT_GT(start, Offset(60));
  const std::string before = slurp(root + "/spool.topics");
  (void)must(new_process()->store->alter_topic(
      "t", {.set = {{"retention.bytes", "-1"}, {"retention.ms", "3600000"}}}, false));
  EXPECT_EQ(write(), start);
  clock.set(clock.now() + 2 * kAnHour);
  EXPECT_EQ(write(), Offset(200));
  // As long as nobody knows them nothing goes.
  spew(root + "/spool.topics", "spoiled");
  clock.set(clock.now() + 2 * kAnHour);
  EXPECT_EQ(write(), Offset(200));
  spew(root + "/spool.topics", before);
  clock.set(clock.now() + kAnHour);
  EXPECT_GT(write(), Offset(460));
  EXPECT_TRUE(p->notices.empty());
}

TEST_F(RetentionTest, APlanThatTheCurrentConfigDoesNotJustifyDeletesNothing) {
  auto p = new_process();
  (void)p->create(
      "t", 1, {{"retention.bytes", "100000000"}, {"retention.ms", "3600000"}, {"segment.ms", "1"}});
  fill(*p, *p->appender("t"), 0, 50);
  LogEnv env = p->store->env();
  std::vector<Level> levels;
  env.reporter = Reporter::to([&](const Diagnostic& d) { levels.push_back(d.level); });
  PartitionPlace large_segments = p->place("t");
  large_segments.config.segment_bytes = LogConfig().segment_bytes;
  EXPECT_EQ(must(expire(env, large_segments)).segments, 0);
  EXPECT_EQ(must(expire_by_size(env, large_segments, 0)).segments, 0);
  PartitionPlace short_lived = p->place("t");
  short_lived.config.retention_ms = 1;
  EXPECT_EQ(must(expire(env, short_lived)).segments, 0);
  EXPECT_EQ(view(*p).log_start, Offset(0));
  EXPECT_EQ(levels, (std::vector{Level::kWarning, Level::kWarning, Level::kEvent}));

  clock.set(clock.now() + 57 * kMinute);
  EXPECT_EQ(must(expire(env, short_lived)).segments, 2) << "those older than an hour";
  EXPECT_EQ(view(*p).log_start, Offset(20));
}

TEST_F(RetentionTest, AWriterThatIsToldToStopStillAsksForTheOffload) {
  keep(-1, -1);
  auto p = new_process();
  (void)p->create("t");
  PartitionPlace place = p->place("t");
  place.config.tier = {.enabled = true, .uploads = true};
  bool stops = false;
  int asked = 0;
  LogEnv env = p->store->env();
  env.stop = [&] { return stops; };
  env.compact_later = [&](const LogEnv&, const PartitionPlace&) { ++asked; };
  Appender appender(env, place);
  fill(*p, appender, 0, 10);
  EXPECT_EQ(asked, 0);
  stops = true;
  fill(*p, appender, 10, 20);
  EXPECT_EQ(asked, 1);
}

TEST_F(RetentionTest, WithoutATimeIndexTheHeadersTellTheSame) {
  for (const bool garbled : {false, true}) {
    keep(10 * kMinute, -1);
    auto p = new_process();
    if (!garbled) (void)p->create("t");
    auto appender = p->appender("t");
    const Offset begin = view(*p).log_end;
    fill(*p, *appender, 0, 100);
    for (const std::string& name : names_in(folder())) {
      if (!name.ends_with("index")) continue;
      if (!garbled) {
        std::filesystem::remove(file(name));
      } else {
        // Entries that say that everything is old, or new.
        spew(file(name), std::string(24, '\x01'));
      }
    }
    fill(*p, *appender, 100, 200);
    EXPECT_EQ(view(*p).log_start, begin + 90) << garbled;
  }
}

TEST_F(RetentionTest, BySizeItStaysWithinATenthOfWhatWasAskedFor) {
  // Two hundred rolls, in all sizes of batches, by a process that dies now and then.
  const std::int64_t limit = std::int64_t{8} << 20;
  auto p = new_process();
  (void)p->create("t", 1,
                  {{"retention.bytes", std::to_string(limit)}, {"segment.bytes", "1048576"}});
  auto appender = p->appender("t");
  std::int64_t most = 0;
  std::int64_t appended = 0;
  for (int i = 0; appended < 5 * limit; ++i) {
    if (i % 100 == 99) appender = p->appender("t");
    const std::size_t size = i % 7 == 0 ? 300'000 : 20'000;
    must(append(*appender, {std::string(size, 'v')}, clock.now()));
    appended += static_cast<std::int64_t>(size);
    clock.set(clock.now() + kMinute);
    most = std::max(most, folder_bytes());
  }
  EXPECT_LE(most, limit + limit / 10);
  EXPECT_GE(bytes(*p), limit) << "and what was asked for is there";
  EXPECT_GE(view(*p).files.segments.size(), 25U);
  EXPECT_TRUE(p->notices.empty());
}

TEST_F(RetentionTest, BatchesThatAreLargeAgainstTheLimitMakeRoomFirst) {
  const std::int64_t limit = std::int64_t{2} << 20;
  auto p = new_process();
  (void)p->create("t", 1, {{"retention.bytes", std::to_string(limit)}});
  auto appender = p->appender("t");
  for (int i = 0; i < 20; ++i) {
    must(append(*appender, {std::string(700'000, 'v')}, clock.now()));
    EXPECT_LE(folder_bytes(), limit + limit / 10);
  }
  EXPECT_EQ(p->read("t").records.size(), 3U);
  // One that is larger than the limit by itself is kept, alone, until others fill the limit.
  must(append(*appender, {std::string(3'000'000, 'v')}, clock.now()));
  must(append(*appender, {std::string(10, 'v')}, clock.now()));
  EXPECT_EQ(p->read("t").records.size(), 2U);
  for (int i = 0; i < 3; ++i)
    must(append(*appender, {std::string(700'000, 'v')}, clock.now()));
  EXPECT_EQ(p->read("t").records.size(), 4U);
}

TEST_F(RetentionTest, NothingGoesWhereNobodyAskedForIt) {
  keep(-1, -1);
  auto p = new_process();
  (void)p->create("t");
  auto appender = p->appender("t");
  fill(*p, *appender, 0, 100);
  clock.set(clock.now() + 1000 * kAnHour);
  fill(*p, *appender, 100, 200);
  EXPECT_EQ(must(expire(p->store->env(), p->place("t"))).segments, 0);
  EXPECT_EQ(p->read("t").values(), numbered("value-that-is-longer-", 0, 200));
}

TEST_F(RetentionTest, OnlyTopicsOfOurCatalogueThatAreDeletedFromHaveRules) {
  auto p = new_process();
  (void)p->create("kept", 1, {{"cleanup.policy", "compact"}, {"retention.ms", "5"}});
  EXPECT_EQ(p->place("kept").config.retention_ms, -1);
  (void)p->create("both", 1, {{"cleanup.policy", "compact,delete"}, {"retention.ms", "5"}});
  EXPECT_EQ(p->place("both").config.retention_ms, 5);
  (void)p->create("t", 1, {{"retention.bytes", "41943040"}, {"retention.ms", "-1"}});
  EXPECT_EQ(p->place("t").config.retention_ms, -1);
  EXPECT_EQ(p->place("t").config.retention_bytes, 41943040);
  EXPECT_EQ(p->place("t").config.segment_bytes, 1048576);
  must(p->appender("t")->open());
  std::filesystem::remove(root + "/spool.topics");
  const auto foreign = new_process()->place("t");
  EXPECT_FALSE(foreign.ours);
  EXPECT_EQ(foreign.config.retention_ms, -1) << "Kafka's default is seven days; nothing is known";
  EXPECT_EQ(foreign.config.retention_bytes, -1);
}

TEST_F(RetentionTest, AReaderThatLagsIsToldHowManyAreGone) {
  keep(10 * kMinute, -1);
  auto p = new_process();
  (void)p->create("t");
  auto appender = p->appender("t");
  fill(*p, *appender, 0, 50);
  auto reader = new_process();
  const PartitionPlace place = reader->place("t");
  RecordStream stream(reader->store->env(), place, Offset(0), {.chunk_bytes = 1});
  ASSERT_EQ(must(stream.next()), RecordStream::Step::kRecord);
  fill(*p, *appender, 50, 200);
  std::int64_t read = 1;
  std::int64_t gone = 0;
  while (must(stream.next()) == RecordStream::Step::kRecord) {
    ++read;
    gone += stream.take_gone();
  }
  EXPECT_EQ(read + gone, 200);
  EXPECT_EQ(gone, 80) << "what it had open it has read";
}

TEST_F(RetentionTest, RecordsThatWereTrimmedBeforeDoNotComeBackAsTheStart) {
  keep(10 * kMinute, -1);
  auto p = new_process();
  (void)p->create("t");
  auto appender = p->appender("t");
  fill(*p, *appender, 0, 100);
  must(trim_partition(p->store->env(), p->place("t"), Offset(15), TrimBelowStart::kFails));
  EXPECT_EQ(view(*p).log_start, Offset(15));
  fill(*p, *appender, 100, 200);
  EXPECT_EQ(view(*p).log_start, Offset(90));
  EXPECT_EQ(p->read("t").values(), numbered("value-that-is-longer-", 90, 200));
}

TEST_F(RetentionTest, WhatCannotBeRemovedIsSaidOnceAndRecordsAreStored) {
  keep(10 * kMinute, -1);
  FaultFs fs;
  auto p = new_process(fs);
  (void)p->create("t");
  auto appender = p->appender("t");
  fill(*p, *appender, 0, 100);
  fs.plan({.call = Call::kUnlink, .nth = 1, .sys_errno = EACCES, .sticky = true, .only = ".log"});
  fill(*p, *appender, 100, 200);
  EXPECT_EQ(p->read("t").values(), numbered("value-that-is-longer-", 0, 200));
  ASSERT_EQ(p->notices.size(), 1U);
  EXPECT_NE(p->notices[0].find("t-0: retention could not delete old segments"), std::string::npos);
  fs.heal();
  fill(*p, *appender, 200, 210);
  EXPECT_EQ(view(*p).log_start, Offset(100));
}

TEST_F(RetentionTest, EveryFaultLeavesALogThatReads) {
  for (const Call call :
       {Call::kWrite, Call::kSync, Call::kCreate, Call::kRename, Call::kSyncDir, Call::kUnlink}) {
    for (int nth = 1;; ++nth) {
      std::filesystem::remove_all(root);
      keep(3 * kMinute, 2000);
      FaultFs fs;
      auto p = new_process(fs);
      (void)p->create("t");
      auto appender = p->appender("t");
      clock.set(kStart);
      fill(*p, *appender, 0, 50);
      const Offset before = view(*p).log_end;
      fs.plan({.call = call, .nth = nth, .only = ""});
      std::vector<std::string> stored;
      for (int n = 50; n < 100; n += 10) {
        if (append(*appender, numbered("value-that-is-longer-", n, n + 10), clock.now()))
          for (const auto& v : numbered("value-that-is-longer-", n, n + 10))
            stored.push_back(v);
        clock.set(clock.now() + kMinute);
      }
      const int fired = fs.fired();
      fs.heal();
      auto q = new_process();
      must(append(*q->appender("t"), {"and on"}, clock.now()));
      stored.push_back("and on");
      const auto read = q->read(q->place("t"), Offset(0));
      EXPECT_FALSE(read.error) << call_name(call) << nth << ": " << read.error->message();
      const auto got = read.values();
      // What is there of the new records is the end of what was stored.
      const std::size_t count = std::min(got.size(), stored.size());
      EXPECT_TRUE(std::equal(got.end() - static_cast<std::ptrdiff_t>(count), got.end(),
                             stored.end() - static_cast<std::ptrdiff_t>(count)))
          << call_name(call) << nth;
      EXPECT_EQ(got.back(), "and on");
      EXPECT_GT(view(*q).log_end, before);
      if (fired == 0) break;
    }
  }
}

}  // namespace
}  // namespace spool::test
