#pragma once
/// Reads a partition of a cluster. The native client returns stored batches; librdkafka returns
/// single messages, which are collected into batches here.

#include <deque>
#include <memory>
#include <optional>

#include "backend/consumer.h"
#include "backend/kafka/kafka_backend.h"
#include "client/cluster/raw_batches.h"
#include "client/cluster/topic_watch.h"
#include "rdkafka/reader.h"
#include "record/builder.h"

namespace spool {

class KafkaFetcher;

/// From 2.4 on, librdkafka may corrupt its metadata cache and crash when a topic's id changes (seen
/// in 2.8; librdkafka issue 4964). Such an instance is replaced once one of its topics is deleted.
[[nodiscard]] inline bool caches_topic_ids(const remote::Client& client) {
  return client.rd().version() >= 0x020400ff;
}

/// What the fetchers of one consumer share.
class KafkaReads {
 public:
  KafkaReads(KafkaBackend& backend, const ConsumerOptions& options);

  /// The librdkafka instance whose partitions share one queue, opened on first use.
  [[nodiscard]] Result<remote::Reader*> shared_reader();
  /// Whether librdkafka has read anything. It would not notice a topic being created again.
  [[nodiscard]] bool needs_watch() const { return !known_topics_.empty() || in_turns_; }
  void forget(const std::string& topic);
  [[nodiscard]] Result<void> poll();
  void prepare_wait(WaitSet& wait);

  /// Called with each error of reading.
  std::function<void(const Error&)> on_failure;
  remote::TopicWatch watch;
  static constexpr int kWatchMs = 1000;

 private:
  friend class KafkaFetcher;

  [[nodiscard]] Result<remote::Reader*> open(std::unique_ptr<remote::Reader>& reader,
                                             std::size_t peers, int wait_ms);
  void poll_native();
  void leave_fast_path();
  [[nodiscard]] Result<Offset> first_newer(KafkaFetcher& fetcher, const RecordTime& than);
  [[nodiscard]] bool make_room();
  void receive(KafkaFetcher& fetcher, const rd_kafka_message_t& message);
  void seal();

  KafkaBackend& backend_;
  const ConsumerOptions& options_;
  std::unique_ptr<remote::Reader> shared_;
  std::unique_ptr<remote::Reader> merged_;  ///< has a queue for each partition
  std::set<std::pair<std::string, remote::Reader*>> known_topics_;
  std::optional<remote::MessageView> view_;
  std::map<int, KafkaFetcher*> open_;  ///< by the number that messages come with
  int next_number_ = 0;
  bool fast_path_;  ///< until it fails once
  /// Is being read to its end. The others wait, or each would hold a response's worth of memory.
  KafkaFetcher* sequential_ = nullptr;
  /// The native client's, once it has read a partition in turns.
  std::shared_ptr<remote::Session> in_turns_;
  std::set<KafkaFetcher*> scanned_;  ///< whose scans are yet to be widened
  PartitionOffsets first_newer_;     ///< for those, once the first of them has asked
  Buffer spare_scratch_;
  std::int64_t next_probe_ms_ = 0;
  std::optional<TopicPartition> throttled_;  ///< librdkafka may have paused it for a full queue
  std::int64_t wake_ms_ = 0;
  Decompressor decompressor_;
  // The batch that messages are being collected into.
  BatchBuilder builder_;
  KafkaFetcher* building_ = nullptr;
  std::optional<TimestampMs> append_time_;
};

class KafkaFetcher final : public Fetcher {
 public:
  KafkaFetcher(KafkaReads& reads, const TopicInfo& topic, PartitionId partition)
      : Fetcher({topic.name, partition}), reads_(reads), topic_id_(topic.id) {}
  ~KafkaFetcher() override {
    close();
    reads_.scanned_.erase(this);
  }

  void expect(Offset from, Offset until, Access access) override;
  void expect_scan(std::int64_t count) override;
  void park() override;
  Result<void> seek(Offset from, Access access, std::size_t peers) override;
  void close() override;
  Result<Batch> next(Offset end) override;
  Result<std::optional<BatchView>> next_stored(Offset end) override;
  Offset position() const override { return position_; }
  Result<void> scan_newest(std::int64_t count, RecordTimes& times) override;
  Result<bool> widen_scan(const RecordTime& oldest) override;

 private:
  friend class KafkaReads;
  enum class Client : std::uint8_t {
    kLibrdkafka,
    kNativeOptional,  ///< the fast path: librdkafka takes over at the first problem
    kNativeRequired,  ///< stored batches or their headers are needed
  };
  using MaybeBatch = Result<std::optional<BatchView>>;

  [[nodiscard]] MaybeBatch next_batch(Offset end);
  [[nodiscard]] Client client_for(Access access) const;
  [[nodiscard]] bool must_wait() const;
  void set_patience();
  [[nodiscard]] Result<void> open_native();
  [[nodiscard]] MaybeBatch fetch_native();
  [[nodiscard]] Result<void> fetch_librdkafka(Offset end);
  [[nodiscard]] Result<void> start_librdkafka();
  void stop_fetching();
  void enqueue(Bytes batch);
  [[nodiscard]] bool backlogged() const;
  [[nodiscard]] Result<void> skip_deleted(Offset end);
  [[nodiscard]] Result<void> check_short_log();
  [[nodiscard]] bool probe_due() const;
  [[nodiscard]] Result<void> probe_store();
  [[nodiscard]] Error interrupted() const;
  [[nodiscard]] Offset first_scan_start(std::int64_t count) const;
  [[nodiscard]] Result<std::int64_t> scan(Offset from, Offset to, RecordTimes& times);

  KafkaReads& reads_;
  const std::optional<Uuid> topic_id_;
  Access access_ = Access::kSequential;
  Client client_ = Client::kLibrdkafka;
  std::size_t peers_ = 1;
  int number_ = -1;
  Offset position_;
  Offset fetched_;  ///< after the last batch in `queue_`

  Offset until_ = kNoLimit;  ///< as expected
  std::optional<remote::RawBatches> native_;
  remote::Reader* reader_ = nullptr;  ///< while librdkafka fetches the partition
  std::deque<Buffer> queue_;
  std::size_t queued_bytes_ = 0;
  std::int64_t stalled_since_ms_ = 0;  ///< since when the backlog has not moved; 0: it just did
  std::optional<Error> error_;         ///< follows the queue
  bool at_eof_ = false;
  std::int64_t active_ms_ = 0;        ///< of the last start, received batch or probe
  std::int64_t short_since_ms_ = -1;  ///< since when the leader has had less than it once had

  Buffer current_;
  Buffer scratch_;
  BatchHeader header_;
  std::optional<RecordIterator> records_;
  std::optional<Offset> scan_start_;
  /// Of the records from `scan_start_` on, if they are few.
  std::optional<std::vector<RecordTime>> scanned_times_;
};

}  // namespace spool
