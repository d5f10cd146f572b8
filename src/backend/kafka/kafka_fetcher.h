#pragma once
/// Reads the partitions of a cluster. Each class here has one implementation for the native client
/// and one for librdkafka; KafkaBackend::reads() chooses before anything is read.

#include <memory>
#include <optional>

#include "backend/consumer.h"
#include "backend/kafka/kafka_backend.h"
#include "backend/resume/checkpoint.h"
#include "client/cluster/topic_watch.h"
#include "record/batch.h"

namespace spool {

class KafkaFetcher;

/// What the fetchers of one consumer share. It must outlive them.
class KafkaReads {
 public:
  KafkaReads(KafkaBackend& given_backend, const ConsumerOptions& given_options);
  virtual ~KafkaReads() = default;
  KafkaReads(const KafkaReads&) = delete;
  KafkaReads& operator=(const KafkaReads&) = delete;

  /// The topic as it is now; its configs are unknown. Errc::kNotFound.
  [[nodiscard]] virtual Result<TopicInfo> find_topic(const std::string& name) = 0;
  [[nodiscard]] virtual Result<std::vector<TopicInfo>> list_topics() = 0;
  /// As Consumer::find_topics().
  [[nodiscard]] virtual std::map<std::string, TopicInfo> find_topics(
      const std::vector<std::string>& names) = 0;
  /// What is set for each topic itself. Errc::kDenied or Errc::kUnsupported, for one or for all.
  [[nodiscard]] virtual Result<std::vector<Result<remote::Properties>>> topic_configs(
      const std::vector<std::string>& names) = 0;
  [[nodiscard]] virtual std::unique_ptr<Fetcher> fetcher(const TopicInfo& topic,
                                                         PartitionId partition) = 0;
  /// Whether a topic could be created again without a fetch failing.
  [[nodiscard]] virtual bool needs_watch() const = 0;
  virtual void forget(const std::string& topic);
  /// As those of Consumer.
  [[nodiscard]] virtual Result<void> poll() = 0;
  virtual void prepare_wait(WaitSet& wait) = 0;

  KafkaBackend& backend;
  const ConsumerOptions& options;
  /// Called with each error of reading.
  std::function<void(const Error&)> on_failure;
  remote::TopicWatch watch;
  static constexpr int kWatchMs = 1000;

 private:
  friend class KafkaFetcher;

  Buffer spare_scratch_;
  Decompressor decompressor_;
};

[[nodiscard]] std::unique_ptr<KafkaReads> make_native_reads(KafkaBackend& backend,
                                                            const ConsumerOptions& options);
[[nodiscard]] std::unique_ptr<KafkaReads> make_rdkafka_reads(KafkaBackend& backend,
                                                             const ConsumerOptions& options);

/// Turns a client's batches into records and scans.
///
/// The position passes an offset only on evidence: a batch beyond it, a log start beyond it, which
/// is reported as a loss, or librdkafka's end of the partition. An empty tail ends a read with the
/// position in front of it.
class KafkaFetcher : public Fetcher {
 public:
  KafkaFetcher(KafkaReads& reads, TopicPartition partition)
      : Fetcher(std::move(partition)), shared_(reads) {}

  bool on_cluster() const final { return true; }
  void park() final;
  void close() override;
  Result<Batch> next(Offset end) final;
  Result<void> next_run(Offset end, BatchRun& run) final;
  Offset position() const final { return position_; }
  Result<std::vector<client::OpenTransaction>> open_transactions() final;
  Result<void> scan(Offset from, Offset to, RecordTimes& times) final;
  Result<void> scan_newest(RecordTimes& times) final;

 protected:
  using MaybeBatch = Result<std::optional<BatchView>>;
  /// Enough for a few records, which may be all that the command wants.
  static constexpr std::int32_t kFirstFetchBytes = std::int32_t{64} << 10;
  static constexpr int kFetchTickMs = 100;

  /// The next batch that a consumer may see, valid until the next call. Where there is none, the
  /// position has reached `fetched_`.
  [[nodiscard]] virtual MaybeBatch next_batch(Offset end) = 0;
  /// After that had no batch: waits for a fetch that is under way. False if there is none.
  [[nodiscard]] virtual bool await_response(std::int64_t /*ms*/) { return false; }

  void set_range(Offset from, Offset until);
  /// Tells the user that compaction seems to have removed all from `fetched_` up to `end`.
  void note_empty_tail(Offset end);
  /// Whether that tail is all that is left below `end`.
  [[nodiscard]] bool in_empty_tail(Offset end) const;
  /// For an offset that the broker does not have: retention removed it, or a new leader lags.
  /// A log that is too short may also have been restored, so the last record is then read again.
  [[nodiscard]] Result<void> skip_deleted(Offset end);
  /// A log loses whole batches, so one record of each stored batch is enough.
  void note_read(const RecordView& record);
  /// After a reconnect: moves `fetched_` back to that record, to compare it. False if it has not.
  [[nodiscard]] bool begin_reread();
  /// For an `offset` of the batch `read` that the log no longer has as it was. `found` is the first
  /// batch that now ends after it. Fails unless compaction can be the cause.
  [[nodiscard]] Result<void> check_compacted(Offset offset, const BatchHeader& read,
                                             const BatchHeader& found);
  [[nodiscard]] Result<void> check_short_log();
  [[nodiscard]] bool log_is_short() const { return short_since_ms_.has_value(); }
  [[nodiscard]] bool short_log_warning_due() const;
  [[nodiscard]] bool is_scanned() const { return scanned_; }
  /// The error of a wait that a signal or the timeout has ended.
  [[nodiscard]] Error interrupted() const;

  Offset position_;
  Offset fetched_;           ///< after the last batch that the client has handed over
  Offset until_ = kNoLimit;  ///< as expected

 private:
  [[nodiscard]] Result<void> check_reread(const BatchView& batch);
  void warn_of_short_log();
  [[nodiscard]] Error lost_record(Errc code, Offset offset) const;

  KafkaReads& shared_;
  std::optional<Witness> last_read_;
  BatchHeader last_read_batch_;
  Offset delivered_to_;     ///< from here up to the position, the log had no record to deliver
  bool rereading_ = false;  ///< `fetched_` has gone back to that record
  std::optional<std::int64_t> short_since_ms_;  ///< the leader has less than it once had
  Offset empty_tail_start_ = kNoLimit;
  Offset empty_tail_end_{-1};
  Offset reread_at_{-1};  ///< the position at the last begin_reread()

  std::optional<MaybeBatch> held_;  ///< what next_run() has left for next()
  Buffer scratch_;
  BatchHeader header_;
  std::optional<RecordIterator> records_;
  bool scanned_ = false;
  Offset warned_at_{-1};  ///< the position at the last warning of a short log
};

}  // namespace spool
