#pragma once
/// The Producer of a cluster. It sends by the native client if the options allow, and otherwise, as
/// for transactions that hold their records, by librdkafka.

#include <atomic>
#include <deque>
#include <set>

#include "backend/held_batches.h"
#include "backend/kafka/kafka_backend.h"
#include "backend/producer.h"
#include "backend/unsaved_tail.h"
#include "client/cluster/native_producer.h"
#include "rdkafka/transactions.h"

namespace spool {

class KafkaProducer : public Producer {
 public:
  KafkaProducer(KafkaBackend& backend, const ProducerOptions& options);
  ~KafkaProducer() override;

  int wake_fd() const override {
    return native_only_ ? native_->wake_fd() : rdkafka_ ? rdkafka_->wake_fd() : -1;
  }
  void poll() override;
  bool flush() override;
  std::optional<RecordOrigin> refused() override;
  bool failed() override;
  /// More records may follow if it succeeds.
  Result<void> finish() override;
  std::string_view doubt() const override { return doubt_; }
  std::size_t transaction_bytes_max() const override { return window_.bytes(); }
  Result<void> commit_transaction(const TransactionOffsets* offsets) override;
  void discard() override;
  Result<void> abort_transaction() override;
  Result<void> close() override;

  /// Without the right to describe configs, the topic has Kafka's defaults.
  Result<TopicInfo> find_topic(const std::string& name) override;
  /// Chooses the client, and connects.
  [[nodiscard]] virtual Result<void> open();

 protected:
  using Stored = remote::NativeProducer::Stored;

  /// Not after the first transaction has begun.
  Result<TopicProducer*> add_topic(const TopicInfo& topic) override;
  /// Whether the native client may send in librdkafka's place.
  [[nodiscard]] bool may_send_natively() const;
  [[nodiscard]] Result<void> connect_natively();
  /// Opens librdkafka with `config_`.
  [[nodiscard]] Result<void> connect();
  /// What every transactional id begins with.
  [[nodiscard]] std::string transactional_prefix() const;
  /// Between two transactions of librdkafka: replaces it if a delayed request could reach the next
  /// one. True if so; Transactions::init() must follow.
  [[nodiscard]] Result<bool> replace_if_unsafe();
  /// With a resume file and transactions: sends the held records, and lets go of them.
  [[nodiscard]] Result<void> send_and_drop_held();
  /// With a resume file: called before each record. False on failure.
  [[nodiscard]] virtual bool begin_record() { return true; }
  /// With a resume file: the record_checksum() of the last record sent to a partition.
  [[nodiscard]] std::uint64_t last_checksum(const TopicPartition& at) const;

  KafkaBackend& backend_;
  remote::Producer::Options config_;
  std::atomic<bool> sending_ = false;  ///< from now on a signal leaves time for acknowledgements
  std::unique_ptr<remote::Producer> rdkafka_;
  std::unique_ptr<remote::NativeProducer> native_;
  bool native_only_ = false;  ///< it sends every record, and librdkafka is not opened
  Result<void> status_;       ///< the first failure
  /// What an interrupted run in a directory has stored already; see ResumePoint::unsaved.
  std::optional<UnsavedTail> tail_;

 private:
  class Topic;
  /// A partition's open batch in the transaction.
  struct HeldPartition {
    Topic* topic = nullptr;
    PartitionId partition;
    BatchBuilder builder;
  };

  Result<TopicInfo> create_topic(const std::string& name, const TopicSpec& spec) override;
  [[nodiscard]] Result<TopicInfo> find_natively(const std::string& name);
  [[nodiscard]] Result<void> open_native(std::int64_t within_ms);
  [[nodiscard]] bool pace_librdkafka(std::size_t bytes);
  [[nodiscard]] Result<TopicInfo> metadata(remote::Client& client, const std::string& name) const;
  [[nodiscard]] std::size_t held_batch_bytes() const;
  [[nodiscard]] Result<void> seal(std::size_t index);
  [[nodiscard]] Result<void> produce_held();
  [[nodiscard]] Result<void> send_held();
  [[nodiscard]] Result<void> reopen();
  [[nodiscard]] bool make_room(std::size_t record_bytes);
  [[nodiscard]] bool gives_up();
  [[nodiscard]] Result<void> unless_timed_out(Result<void> done) const;
  [[nodiscard]] Result<void> initialize();

  std::vector<std::unique_ptr<Topic>> open_;
  std::set<std::string> created_;
  client::HeldBatches held_;
  std::deque<HeldPartition> held_partitions_;
  std::string_view doubt_;
  std::atomic<std::int64_t> connect_by_ms_ = INT64_MAX;
  remote::SendWindow window_;  ///< for librdkafka
  std::size_t unpaced_bytes_ = 0;
  /// The wait for acknowledgements, which --timeout limits.
  struct {
    std::int64_t in_flight = -1;  ///< when last asked; -1 if a record was taken since
    std::int64_t progress_ms = 0;
    bool finishing = false;
    bool timed_out = false;
  } wait_;
  bool initialized_ = false;  ///< InitProducerId has succeeded
  bool committed_ = false;
};

/// The Producer for ProducerOptions::resume.
[[nodiscard]] std::unique_ptr<KafkaProducer> make_resuming_producer(KafkaBackend& backend,
                                                                    const ProducerOptions& options);

}  // namespace spool
