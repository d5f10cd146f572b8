#include "engine/consume/time_range.h"

#include <csignal>
#include <cstdlib>

#include <gtest/gtest.h>

#include "backend/signals.h"
#include "client/open_transaction.h"

namespace spool {
namespace {

/// A partition of a cluster whose batches have all arrived, so the fetcher never waits and never
/// notices a signal. Each batch has one record. The process gets SIGTERM during the third.
class PrefetchedPartition final : public Fetcher {
 public:
  using Fetcher::Fetcher;

  bool on_cluster() const override { return true; }
  Result<Batch> next(Offset) override {
    record_.offset = header_.base_offset = position();
    if (++batches_read_ == 3) (void)std::raise(SIGTERM);
    return Batch{Status::kRecords, &header_, &record_, nullptr};
  }
  Offset position() const override { return Offset(batches_read_); }

  Result<void> seek(Offset, Access, std::size_t) override { return {}; }
  void close() override {}
  Result<std::optional<BatchView>> next_stored(Offset) override { return {}; }
  Result<std::vector<client::OpenTransaction>> open_transactions() override { return {}; }
  Result<void> next_run(Offset, BatchRun&) override { return {}; }
  Result<void> scan(Offset, Offset, RecordTimes&) override { return {}; }
  Result<void> scan_newest(RecordTimes&) override { return {}; }

 private:
  std::int64_t batches_read_ = 0;
  BatchHeader header_{};
  RecordView record_{};
};

/// Only fetcher() does anything.
class PrefetchedConsumer final : public Consumer {
 public:
  PrefetchedConsumer() : Consumer({}) {}

  std::unique_ptr<Fetcher> fetcher(const TopicInfo& topic, PartitionId partition) override {
    return std::make_unique<PrefetchedPartition>(TopicPartition{topic.name, partition});
  }

  Result<TopicInfo> find_topic(const std::string&) override { return {}; }
  Result<std::vector<TopicInfo>> list_topics() override { return {}; }
  Result<std::optional<Uuid>> subscribe(const TopicInfo&,
                                        const std::vector<PartitionId>&) override {
    return {};
  }
  void unsubscribe(const std::string&) override {}
  std::set<std::string> deleted_topics(bool) override { return {}; }
  Result<void> load_offsets(const std::vector<Fetcher*>&, OffsetsQuery) override { return {}; }
  Result<PartitionOffsets> offsets_for_time(const std::vector<Fetcher*>&, TimestampMs) override {
    return {};
  }
  Result<bool> poll() override { return false; }
  void prepare_wait(WaitSet&) override {}
  Result<std::optional<Rebalance>> poll_group() override { return {}; }
  void release(const std::vector<TopicPartition>&) override {}
  bool fully_assigned() const override { return true; }
  Result<PartitionOffsets> committed(const std::vector<TopicPartition>&, bool) override {
    return {};
  }
  Result<std::string> committed_metadata(const TopicPartition&) override { return {}; }
  Result<void> commit(const PartitionOffsets&, const CommitTarget&) override { return {}; }
  Result<void> close() override { return {}; }
};

/// Exits with the number of batches that the search has read, or with 0 if it was not cancelled.
[[noreturn]] void search_until_signal() {
  install_signals();
  PrefetchedConsumer consumer;
  PartitionReader reader(consumer, TopicInfo(), PartitionId(0));
  reader.time_end = Offset(0);
  reader.end = Offset(100);
  reader.late.emplace(TimeRange(), /*bytes=*/1 << 20, /*append_time=*/false);
  const auto searched = finish_late_search(reader);
  const bool is_cancelled = !searched && searched.error().code == Errc::kCancelled;
  std::_Exit(is_cancelled ? static_cast<int>(reader.fetcher->position().value()) : 0);
}

TEST(TimeRange, ASignalEndsTheSearchForLateRecords) {
  // A signal stays pending for good, so the search gets a process of its own.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(search_until_signal(), testing::ExitedWithCode(3), "");
}

}  // namespace
}  // namespace spool
