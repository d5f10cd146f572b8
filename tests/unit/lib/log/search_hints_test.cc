/// spool.stable, spool.times, parked appenders and cached files: shortcuts that change no answer.

#include <filesystem>
#include <random>

#include "log/lookup.h"
#include "log/segment_times.h"
#include "log/transactions.h"
#include "record/marker.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class SearchHints : public LogTest {
 protected:
  void transactional(Appender& to, std::int64_t producer, TimestampMs at) {
    Batch batch(at, {std::string(900, 'v')});
    set_producer(batch.bytes(), producer, 0, 0);
    set_transactional(batch.bytes());
    open.emplace(producer, must(to.append(batch.bytes())).base);
  }
  void end(Appender& to, std::int64_t producer) {
    Buffer marker = marker_batch({producer, 0, 0, true}, kStart);
    must(to.append(marker.mutable_bytes()));
    open.erase(producer);
  }
  void expect_stable(Process& p) {
    const PartitionPlace place = p.place("t");
    const PartitionView view = must(view_partition(p.store->env(), place));
    Offset expected = view.log_end;
    for (const auto& [producer, first] : open)
      expected = std::min(expected, first);
    ASSERT_EQ(must(last_stable_offset(p.store->env(), place, view.log_start, view.log_end)),
              expected);
  }

  std::map<std::int64_t, Offset> open;
};

TEST_F(SearchHints, AgreeWithAModelUnderSeveralWriters) {
  small_segments(40'000);
  const std::array processes{new_process(), new_process()};
  processes[0]->create("t");
  std::array appenders{processes[0]->appender("t"), processes[1]->appender("t")};
  std::mt19937 random(39);
  std::vector<RecordTime> times;
  for (int step = 0; step < 2500; ++step) {
    const std::size_t who = random() % 9 / 8;
    Appender& to = *appenders[who];
    const auto producer = static_cast<std::int64_t>(random() % 3);
    const TimestampMs at = kStart + step + static_cast<std::int64_t>(random() % 200);
    if (random() % 3 == 0) {
      end(to, producer);
    } else {
      transactional(to, producer, at);
      times.push_back({at, PartitionId(0), to.next_offset() - 1});
    }
    if (random() % 5 == 0) to.park();
    if (random() % 200 == 0) appenders[who] = processes[who]->appender("t");
    if (step % 20 != 19) continue;
    expect_stable(*processes[0]);
    const LogEnv& env = processes[0]->store->env();
    const PartitionPlace place = processes[0]->place("t");
    const PartitionView view = must(view_partition(env, place));
    ASSERT_EQ(view.log_end, Offset(step + 1));
    const RecordTime& sought = times[random() % times.size()];
    const auto late = [&](const RecordTime& r) { return r.timestamp >= sought.timestamp; };
    ASSERT_EQ(must(offset_for_time(env, place, view, sought.timestamp)),
              std::ranges::find_if(times, late)->offset);
    const std::size_t count = 1 + random() % std::min<std::size_t>(times.size(), 120);
    NewestRecords newest(count);
    must(find_newest(env, place, view, view.log_end, false, newest));
    auto sorted = times;
    std::ranges::sort(sorted);
    ASSERT_TRUE(std::ranges::equal(newest.take(), std::span(sorted).last(count)));
  }
  const PartitionPlace place = processes[0]->place("t");
  const auto segments = must(list_partition(posix_fs(), place.dir)).segments;
  EXPECT_GT(read_segment_times(processes[0]->store->env(), place, segments).size(), 5);
  EXPECT_TRUE(std::filesystem::exists(join_path(place.dir, kStableFile)));
}

TEST_F(SearchHints, AStableFileOfALostLogEndIsIgnored) {
  const auto p = new_process();
  p->create("t");
  const auto to = p->appender("t");
  transactional(*to, 1, kStart);
  const auto size = to->end().position;
  end(*to, 1);
  for (int i = 0; i < 50; ++i)
    must(append(*to, {std::string(1000, 'v')}));
  expect_stable(*p);
  std::filesystem::resize_file(segment_path(p->place("t").dir, Offset(0), kLogSuffix),
                               static_cast<std::uintmax_t>(size));
  open = {{1, Offset(0)}};
  expect_stable(*p);
}

TEST_F(SearchHints, ALargeCatalogueFollowsOtherProcesses) {
  const auto p = new_process();
  const auto other = new_process();
  for (int i = 0; i < 80; ++i)
    p->create(fmt::format("t{}", i));
  for (const char* value : {"1", "2", "3"}) {
    must(other->store->alter_topic("t7", {{{"retention.ms", value}}}, false));
    EXPECT_EQ(must(p->store->find_topic("t7")).config.text("retention.ms"), value);
  }
  other->create("new.topic");
  EXPECT_TRUE(p->store->find_topic("new.topic"));
  EXPECT_EQ(p->store->create_topic("new_topic", 1, {}).error().code, Errc::kExists);
  must(other->store->delete_topic(must(other->store->find_topic("t7"))));
  EXPECT_EQ(p->store->find_topic("t7").error().code, Errc::kNotFound);
}

TEST_F(SearchHints, AParkedAppenderNoticesARecreatedTopic) {
  const auto p = new_process();
  const TopicInfo topic = p->create("t");
  const auto to = p->appender("t");
  must(append(*to, {"a"}));
  to->park();
  must(p->store->delete_topic(topic));
  p->create("t");
  must(append(*p->appender("t"), {"a"}));
  EXPECT_EQ(append(*to, {"b"}).error().code, Errc::kDeleted);
}

}  // namespace
}  // namespace spool::test
