#pragma once
/// The Producer of a cluster. Every topic starts on librdkafka. If the options allow, it switches
/// once to the native producer, for bulk input or for a timestamp that librdkafka cannot send.

#include <atomic>
#include <deque>
#include <set>

#include "backend/held_batches.h"
#include "backend/kafka/kafka_backend.h"
#include "backend/producer.h"
#include "client/cluster/line_producer.h"
#include "client/cluster/native_transactions.h"
#include "rdkafka/transactions.h"

namespace spool {

class KafkaProducer final : public Producer {
 public:
  KafkaProducer(KafkaBackend& backend, const ProducerOptions& options);
  ~KafkaProducer() override;

  int wake_fd() const override { return rdkafka_->wake_fd(); }
  void poll() override {
    if (rdkafka_) rdkafka_->poll();
  }
  bool flush() override;
  bool failed() override;
  /// More records may follow if it succeeds.
  Result<void> finish() override;
  std::string_view doubt() const override { return doubt_; }
  Result<void> commit_transaction(const TransactionOffsets* offsets) override;
  void discard() override;
  /// librdkafka retries a commit until it has an answer.
  Result<bool> settle() override { return false; }
  /// A failed commit has aborted already.
  Result<void> abort_transaction() override {
    discard();
    return {};
  }
  Result<void> close() override;

  /// Without the right to describe configs, the topic has Kafka's defaults.
  Result<TopicInfo> find_topic(const std::string& name) override;
  [[nodiscard]] Result<TopicInfo> create(const std::string& name, std::int32_t partitions,
                                         const TopicConfig& config);
  /// Not after the first transaction has begun.
  Result<TopicProducer*> add_topic(const TopicInfo& topic) override;

  /// What connect() opens librdkafka with.
  [[nodiscard]] remote::Producer::Options& config() { return config_; }
  [[nodiscard]] Result<void> connect();
  /// For a caller that sets a transactional id in config() and streams its own transactions.
  [[nodiscard]] remote::Transactions transactions() { return remote::Transactions(*rdkafka_); }
  /// Whether the native client may send to so many topics in librdkafka's place.
  [[nodiscard]] bool may_send_natively(std::size_t topics) const;
  /// Before add_topic(): the native client sends every record, in these transactions.
  void send_in(remote::NativeTransactions& transactions) { native_transactions_ = &transactions; }
  /// After finish(): where the records that the native client sent since the last call end.
  [[nodiscard]] std::map<TopicPartition, Offset> take_native_ends();
  /// As flush(), but leaves librdkafka's batches to linger.ms.
  bool flush_native();

 private:
  class Topic;
  /// A partition's open batch in the transaction.
  struct HeldPartition {
    Topic* topic = nullptr;
    PartitionId partition;
    BatchBuilder builder;
  };

  Result<TopicInfo> create_topic(const std::string& name) override;
  [[nodiscard]] Result<TopicInfo> metadata(remote::Client& client, const std::string& name) const;
  [[nodiscard]] Result<void> seal(std::size_t index);
  [[nodiscard]] Result<void> send_held();

  KafkaBackend& backend_;
  remote::Producer::Options config_;
  std::size_t batch_bytes_max_ = remote::Producer::kBatchBytesMax;  ///< that every topic accepts
  std::atomic<bool> sending_ = false;  ///< from now on a signal leaves time for acknowledgements
  std::unique_ptr<remote::Producer> rdkafka_;
  std::vector<std::unique_ptr<Topic>> open_;
  std::vector<std::unique_ptr<remote::LineProducer>> native_;
  remote::NativeTransactions* native_transactions_ = nullptr;
  std::set<std::string> created_;
  client::HeldBatches held_;
  std::deque<HeldPartition> held_partitions_;
  Result<void> status_;  ///< the first failure
  std::string_view doubt_;
  bool initialized_ = false;  ///< InitProducerId has succeeded
  bool committed_ = false;
};

}  // namespace spool
