#include "backend/directory/batcher.h"

#include <mutex>

#include <gtest/gtest.h>

#include "support/fault_fs.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class BatcherThreads : public LogTest {
 protected:
  /// A record after the other into topics a and b, and what was reported.
  std::vector<std::string> alternate(Process& p, Fsync fsync, int records) {
    AppenderCache appenders(*p.store);
    std::mutex mutex;
    std::vector<std::string> reported;
    Batcher::Options options;
    options.fsync = fsync;
    options.batch_bytes = batch_bytes_;
    options.report = options.report_contents = true;
    options.on_stored = [&](const StoredRecord* r) {
      const std::lock_guard guard(mutex);
      if (r != nullptr)
        reported.push_back(fmt::format("{}:{}:{}", r->topic, r->offset.value(),
                                       r->record->value.value_or("null")));
    };
    Batcher batcher(appenders, options);
    Batcher::Topic& a = batcher.add_topic(must(p.store->find_topic("a")), {});
    Batcher::Topic& b = batcher.add_topic(must(p.store->find_topic("b")), {});
    for (int i = 0; i < records; ++i)
      for (Batcher::Topic* topic : {&a, &b})
        (void)batcher.add(*topic, PartitionId(0), kStart, std::nullopt, std::to_string(i), {});
    finished_ = batcher.finish();
    acknowledged_ = {batcher.acknowledged(a), batcher.acknowledged(b)};
    (void)appenders.close_all();
    return reported;
  }

  /// Adds `rounds` records to each partition of a new topic; returns the reports per partition.
  std::vector<int> spread(Process& p, const std::string& name, int rounds, std::size_t padding) {
    AppenderCache appenders(*p.store);
    std::vector<int> reported(kPartitions);
    Batcher::Options options;
    options.report = true;
    options.on_stored = [&](const StoredRecord* r) {
      if (r != nullptr) ++reported[static_cast<std::size_t>(r->partition.value())];
    };
    Batcher batcher(appenders, options);
    Batcher::Topic& topic = batcher.add_topic(p.create(name, kPartitions), {});
    const std::string key(padding, 'k');
    for (int i = 0; i < rounds * kPartitions; ++i)
      (void)batcher.add(topic, PartitionId(i % kPartitions), kStart, key, std::to_string(i), {});
    finished_ = batcher.finish();
    must(appenders.close_all());
    return reported;
  }

  static constexpr int kPartitions = 80;
  std::size_t batch_bytes_ = Batcher::kBatchBytesDefault;
  Result<void> finished_;
  std::pair<std::int64_t, std::int64_t> acknowledged_;
};

TEST_F(BatcherThreads, ReportsInTheOrderOfTheInput) {
  auto p = new_process();
  (void)p->create("a");
  (void)p->create("b");
  const auto reported = alternate(*p, Fsync::kBatch, 3);
  must(finished_);
  EXPECT_EQ(reported,
            (std::vector<std::string>{"a:0:0", "b:0:0", "a:1:1", "b:1:1", "a:2:2", "b:2:2"}));
  EXPECT_EQ(acknowledged_, (std::pair<std::int64_t, std::int64_t>{3, 3}));
}

TEST_F(BatcherThreads, ASyncThatFailsIsThatOfOneTopic) {
  FaultFs fs;
  auto p = new_process(fs);
  (void)p->create("a");
  (void)p->create("b");
  (void)alternate(*p, Fsync::kBatch, 1);
  must(finished_);
  for (const auto& [broken, good] : {std::pair<std::string, std::string>{"a", "b"}, {"b", "a"}}) {
    const std::int64_t before = std::ssize(p->read(good).records);
    fs.plan({.call = Call::kSync, .sticky = true, .only = broken + "-0/00000000000000000000.log"});
    const auto reported = alternate(*p, Fsync::kBatch, 100);
    EXPECT_GT(fs.fired(), 0);
    fs.heal();
    ASSERT_FALSE(finished_);
    EXPECT_NE(finished_.error().message().find("a planned fault"), std::string::npos);
    // The failure may come before anything else is appended. What was appended is synced, counts
    // and is reported.
    const auto now = p->read(good).records;
    std::vector<std::string> stored;
    for (auto i = static_cast<std::size_t>(before); i < now.size(); ++i)
      stored.push_back(fmt::format("{}:{}:{}", good, now[i].offset, now[i].value.value_or("null")));
    EXPECT_EQ(reported, stored);
    EXPECT_EQ(good == "a" ? acknowledged_.first : acknowledged_.second, std::ssize(stored));
    EXPECT_EQ(good == "a" ? acknowledged_.second : acknowledged_.first, 0);
  }
}

TEST_F(BatcherThreads, AWriteThatFailsTakesNothingFromWhatIsStored) {
  batch_bytes_ = 300;
  FaultFs fs;
  auto p = new_process(fs);
  (void)p->create("a");
  (void)p->create("b");
  (void)alternate(*p, Fsync::kBatch, 1);
  must(finished_);
  for (const Fsync fsync : {Fsync::kNever, Fsync::kBatch, Fsync::kRecord}) {
    const auto before = p->read("a").records.size();
    fs.plan(
        {.call = Call::kWrite, .nth = 3, .sticky = true, .only = "b-0/00000000000000000000.log"});
    const auto reported = alternate(*p, fsync, 200);
    fs.heal();
    ASSERT_FALSE(finished_);
    std::vector<std::string> of_a;
    for (const std::string& r : reported)
      if (r.starts_with("a:")) of_a.push_back(r);
    std::vector<std::string> stored;
    const auto now = p->read("a").records;
    for (std::size_t i = before; i < now.size(); ++i)
      stored.push_back(fmt::format("a:{}:{}", now[i].offset, now[i].value.value_or("null")));
    EXPECT_EQ(of_a, stored);
    EXPECT_EQ(acknowledged_.first, std::ssize(stored));
  }
}

TEST_F(BatcherThreads, KeepsOrderWhenOpenBatchesExceedTheirMemory) {
  auto p = new_process();
  EXPECT_EQ(spread(*p, "t", 40, 4000), std::vector<int>(kPartitions, 40));
  must(finished_);
  for (int partition = 0; partition < kPartitions; ++partition) {
    int count = 0;
    const auto records = p->read("t", partition).records;
    for (const auto& record : records)
      EXPECT_EQ(record.value, std::to_string(partition + kPartitions * count++));
    EXPECT_EQ(count, 40);
  }
}

TEST_F(BatcherThreads, OneFailedSyncAmongManyPartitionsIsNotRetried) {
  FaultFs fs;
  auto p = new_process(fs);
  int topics = 0;
  for (const std::string file : {"partition.metadata.tmp", "00000000000000000000.log"}) {
    fs.plan({.call = Call::kSync, .only = "-30/" + file});
    const auto reported = spread(*p, fmt::format("t{}", ++topics), 1, 0);
    EXPECT_EQ(fs.fired(), 1);
    EXPECT_FALSE(finished_);
    EXPECT_EQ(reported[29], 1);
    EXPECT_EQ(reported[30], 0);
  }
}

}  // namespace
}  // namespace spool::test
