#include <gtest/gtest.h>

#include "backend/directory/replay_writer.h"
#include "record/builder.h"
#include "store/partitioner.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

TEST(PartitionRule, KeepsOrHashesAndIsTheSameForTheSameRecord) {
  PartitionRule keep;
  keep.keep = true;
  EXPECT_EQ(keep.choose(PartitionId(4), Offset(9), "k"), PartitionId(4));
  PartitionRule hash;
  for (int p = 0; p < 6; ++p)
    hash.partitions.emplace_back(p);
  for (const char* key : {"", "a", "user-17"}) {
    Partitioner java(PartitionerKind::kMurmur2, 6, 1);
    EXPECT_EQ(hash.choose(PartitionId(0), Offset(5), key), java.choose(key));
  }
  // Without a key: spread, in runs.
  EXPECT_EQ(hash.choose(PartitionId(0), Offset(1023), std::nullopt), PartitionId(0));
  EXPECT_EQ(hash.choose(PartitionId(0), Offset(1024), std::nullopt), PartitionId(1));
  EXPECT_EQ(hash.choose(PartitionId(2), Offset(0), std::nullopt), PartitionId(2));
  EXPECT_EQ(hash.choose(PartitionId(2), Offset(5 * 1024), std::nullopt), PartitionId(1));
}

class ReplayResumeTest : public LogTest {
 protected:
  ReplayResumeTest() : path_(dir / "resume") {}

  /// One run of a replay of topic "s", partitions 0 and 1, into "t".
  struct Run {
    Run(ReplayResumeTest& test, const PartitionRule& wanted, bool resend = false)
        : process(test.new_process()),
          writer(test.open_writer(*process, resend)),
          file(*writer->resume_file()) {
      const TopicInfo source = must(process->store->find_topic("s"));
      for (int p = 0; p < 2; ++p)
        EXPECT_EQ(must(file.add_source({"s", PartitionId(p)}, source.id, Offset(0))), p);
      target = must(writer->open_topic("t"));
      rule = file.pin_rule("t", wanted);
      must(writer->checkpoint(file.input(), Producer::Save::kNow));
    }
    /// Replays offsets [from, to) of a source partition.
    bool replay(int partition, std::int64_t from, std::int64_t to, const char* suffix = "") {
      for (std::int64_t o = from; o < to; ++o) {
        const std::string key = "k" + std::to_string(o % 5);
        const std::string value = fmt::format("{}:{}{}", partition, o, suffix);
        if (!target->send(rule.choose(PartitionId(partition), Offset(o), key),
                          {kStart, key, value, {}, {partition, Offset(o)}}))
          return false;
      }
      return true;
    }
    void save(std::int64_t next0, std::int64_t next1, bool ended = false) {
      file.source(0).next = Offset(next0);
      file.source(1).next = Offset(next1);
      file.input().ended = ended;
      must(writer->checkpoint(file.input(), Producer::Save::kNow));
    }

    std::unique_ptr<Process> process;
    std::unique_ptr<Producer> writer;
    ResumeFile& file;
    TopicProducer* target = nullptr;
    PartitionRule rule;
  };

  std::unique_ptr<Producer> open_writer(Process& process, bool resend = false) const {
    ProducerOptions options;
    options.resume = ResumeOptions{.path = path_, .resend_doubtful = resend};
    return must(ReplayWriter::open(*process.store, options));
  }
  PartitionRule by_key(int partitions) {
    PartitionRule rule;
    for (int p = 0; p < partitions; ++p)
      rule.partitions.emplace_back(p);
    return rule;
  }
  /// All values of the target, sorted.
  std::vector<std::string> values(int partitions) {
    auto p = new_process();
    std::vector<std::string> out;
    for (int i = 0; i < partitions; ++i)
      for (std::string& v : p->read("t", i).values())
        out.push_back(std::move(v));
    std::sort(out.begin(), out.end());
    return out;
  }
  static std::vector<std::string> wanted(std::int64_t to0, std::int64_t to1) {
    std::vector<std::string> out;
    for (std::int64_t o = 0; o < to0; ++o)
      out.push_back(fmt::format("0:{}", o));
    for (std::int64_t o = 0; o < to1; ++o)
      out.push_back(fmt::format("1:{}", o));
    std::sort(out.begin(), out.end());
    return out;
  }

  const std::string path_;
};

TEST_F(ReplayResumeTest, WhatWasAppendedBehindTheFileIsFound) {
  {
    auto p = new_process();
    (void)p->create("s", 2);
    (void)p->create("t", 3);
  }
  {
    Run run(*this, by_key(3));
    run.replay(0, 0, 20);
    run.save(20, 0);
    run.replay(0, 20, 30);
    run.replay(1, 0, 10);
    run.writer->flush();  // and then it is killed
  }
  {
    // Others write between, and it is killed again in front of what was found.
    auto other = new_process();
    must(append(*other->appender("t", 1), {"x"}));
  }
  {
    Run run(*this, by_key(3));
    EXPECT_EQ(run.file.source(0).next, Offset(20));
    EXPECT_EQ(run.writer->stored_before(), 40);
    run.replay(0, 20, 22);
    run.save(22, 0);
    run.replay(1, 0, 4);
    run.save(22, 4);
  }
  {
    Run run(*this, by_key(3));
    EXPECT_EQ(run.writer->stored_before(), 40);
    run.replay(0, 22, 50);
    run.replay(1, 4, 50);
    run.save(50, 50, true);
  }
  auto want = wanted(50, 50);
  want.emplace_back("x");
  EXPECT_EQ(values(3), want);
  Run run(*this, by_key(3));
  EXPECT_EQ(run.writer->stored_before(), 100);
  EXPECT_EQ(run.file.source(1).next, Offset(50));
}

TEST_F(ReplayResumeTest, ARunIsFinishedByItsOwnRule) {
  {
    auto p = new_process();
    (void)p->create("s", 2);
    (void)p->create("t", 3);
  }
  {
    Run run(*this, by_key(2));
    run.replay(0, 0, 30);
    run.writer->flush();
  }
  {
    Run run(*this, by_key(3));
    EXPECT_EQ(run.rule.partitions.size(), 2U);
    run.replay(0, 0, 60);
    run.save(60, 0, true);
  }
  EXPECT_EQ(values(3), wanted(60, 0));
  Run run(*this, by_key(3));
  EXPECT_EQ(run.rule.partitions.size(), 3U);
}

TEST_F(ReplayResumeTest, OtherTopicsAreRefused) {
  auto p = new_process();
  const TopicInfo s = p->create("s", 2);
  const TopicInfo t = p->create("t", 3);
  {
    Run run(*this, by_key(3));
  }
  const auto writer = open_writer(*p);
  EXPECT_EQ(writer->resume_file()
                ->add_source({s.name, PartitionId(0)}, Uuid::random(), Offset(0))
                .error()
                .code,
            Errc::kConflict);
  TopicInfo again = t;
  again.id = Uuid::random();
  EXPECT_EQ(writer->open_topic(again).error().code, Errc::kConflict);
  EXPECT_EQ(writer->open_topic("u").error().code, Errc::kConflict);
}

TEST_F(ReplayResumeTest, RecordsAreDroppedOnlyIfTheyEqualTheStoredOnes) {
  {
    auto p = new_process();
    (void)p->create("s", 2);
    (void)p->create("t", 1);
    Run run(*this, by_key(1));
    run.replay(0, 0, 4);
    run.writer->flush();
  }
  for (const bool resend : {false, true}) {
    Run run(*this, by_key(1), resend);
    EXPECT_TRUE(run.replay(0, 0, 2));
    ASSERT_EQ(run.replay(0, 2, 3, "new"), resend);
    if (resend) run.save(3, 0);
    if (!resend) {
      EXPECT_EQ(run.writer->finish().error().code, Errc::kConflict);
    }
  }
  EXPECT_EQ(values(1), (std::vector<std::string>{"0:0", "0:1", "0:2", "0:2new", "0:3"}));
}

TEST_F(ReplayResumeTest, ATargetThatLostRecordsIsRefused) {
  {
    auto p = new_process();
    (void)p->create("s", 2);
    (void)p->create("t", 1);
    Run run(*this, by_key(1));
    run.replay(0, 0, 10);
    run.save(10, 0);
    run.replay(0, 10, 20);
    run.save(20, 0);
  }
  spew(log_file(), "");
  auto p = new_process();
  const auto refused = open_writer(*p)->open_topic("t");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kConflict);
}

}  // namespace
}  // namespace spool::test
