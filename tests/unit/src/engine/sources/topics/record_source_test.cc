/// In which order a RecordSource returns the records, and what it leaves behind after a merge.

#include "engine/sources/topics/record_source.h"

#include <random>

#include <gtest/gtest.h>

#include "support/engine_fixture.h"

namespace spool::test {
namespace {

class RecordSourceTest : public EngineTest, public RecordSource<PartitionReader>::Owner {
 protected:
  using Source = RecordSource<PartitionReader>;

  /// Appends a batch with one record, whose value is the topic and the time, as in "a3".
  void put(const std::string& topic, int time) {
    const auto process = new_process();
    if (created.insert(topic).second) process->create(topic);
    must(append(*process->appender(topic), {topic + std::to_string(time)}, TimestampMs(time)));
  }
  /// Opens a follower for each topic. A turn reads one batch.
  Source open_source() {
    for (const std::string& topic : created) {
      PartitionReader& reader =
          readers.emplace_back(*consumer, must(consumer->find_topic(topic)), PartitionId(0));
      must(consumer->load_offsets({reader.fetcher.get()}, {.last_stable = true}));
      must(reopen(reader));
      all.push_back(&reader);
    }
    return {readers, *this, *consumer, follow_end, 1};
  }
  static Values read(Source& source, std::size_t most = SIZE_MAX) {
    Values out;
    while (out.size() < most) {
      if (const PartitionReader* const reader = must(source.next())) {
        out.emplace_back(*reader->record().value);
      } else if (!source.has_news()) {
        break;
      }
    }
    return out;
  }

  bool is_readable(const PartitionReader& reader) const override {
    return !reader.finished && reader.fetcher->ready;
  }
  bool all_finished() const override { return false; }
  bool end_turn(PartitionReader& /*reader*/, bool /*is_drained*/) override { return true; }
  void on_unmerged(PartitionReader& /*reader*/) override {}
  Result<void> reopen(PartitionReader& reader) override {
    return reader.open(reader.position(), Access::kInterleaved, 1);
  }
  Result<void> on_deleted(const std::string& /*topic*/, const Error& error) override {
    return fail(error);
  }

  static ConsumeOptions following() {
    ConsumeOptions out;
    out.follow = true;
    return out;
  }
  FollowEnd follow_end{following()};
  const std::unique_ptr<Backend> backend = open_backend();
  const std::unique_ptr<Consumer> consumer = must(backend->consumer({.follow = true}));
  std::set<std::string> created;
  std::list<PartitionReader> readers;
  Source::Readers all;
};

TEST_F(RecordSourceTest, ReadsInTurnsWithoutAMerge) {
  for (const int time : {7, 8, 9})
    put("a", time);
  put("b", 1);
  Source source = open_source();
  EXPECT_EQ(read(source), (Values{"a7", "b1", "a8", "a9"}));
}

TEST_F(RecordSourceTest, MergesOnlyTheBacklogAndThenFollowsAgain) {
  put("a", 7);
  put("a", 8);
  put("b", 5);
  Source source = open_source();
  source.merge_backlog(all);
  put("b", 6);
  EXPECT_EQ(read(source), (Values{"b5", "a7", "a8", "b6"}));
  EXPECT_EQ(readers.front().end, kNoLimit);
}

TEST_F(RecordSourceTest, OneBacklogNeedsNoMerge) {
  put("a", 1);
  Source source = open_source();
  source.merge_backlog(all);
  EXPECT_FALSE(source.is_merging());
}

TEST_F(RecordSourceTest, AMergeKeepsTheEndsOnceFollowingIsOver) {
  put("a", 2);
  put("b", 1);
  Source source = open_source();
  source.merge_backlog(all);
  follow_end.pass();
  must(FollowEnd::end_ranges(*consumer, readers));
  put("a", 3);
  EXPECT_EQ(read(source), (Values{"b1", "a2"}));
}

/// Invariant: each record comes once, and in the order of its partition.
TEST_F(RecordSourceTest, MergesThatEndEarlyLoseAndRepeatNothing) {
  std::mt19937 random(1);
  std::map<char, Values> wanted;
  for (int n = 0; n < 60; ++n) {
    const char topic = static_cast<char>('a' + random() % 4);
    const int time = static_cast<int>(random() % 100);
    put({topic}, time);
    wanted[topic].push_back(topic + std::to_string(time));
  }
  Source source = open_source();
  std::map<char, Values> got;
  for (bool has_more = true; has_more;) {
    source.merge_backlog(all);
    const Values some = read(source, source.is_merging() ? 1 + random() % 5 : SIZE_MAX);
    for (const std::string& value : some)
      got[value.front()].push_back(value);
    must(source.end_merge());
    has_more = !some.empty();
  }
  EXPECT_EQ(got, wanted);
}

}  // namespace
}  // namespace spool::test
