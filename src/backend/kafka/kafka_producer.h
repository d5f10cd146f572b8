#pragma once
/// The Producer of a cluster: finds and creates topics, holds the records of a transaction, and
/// gives the rest of the work to a Sender.

#include <deque>
#include <set>

#include "backend/held_batches.h"
#include "backend/kafka/sender.h"
#include "backend/kafka/topic_prefetch.h"
#include "backend/overlapping_producer.h"
#include "backend/resume/uncheckpointed_tail.h"
#include "client/cluster/send_window.h"

namespace spool {

class KafkaProducer : public Producer, public OverlappingProducer, public PrefetchingProducer {
 public:
  KafkaProducer(KafkaBackend& backend, const ProducerOptions& options);
  ~KafkaProducer() override;

  int wake_fd() const override { return sender_->wake_fd(); }
  void poll() override { sender_->poll(); }
  bool flush() override { return sender_->flush(); }
  std::optional<RecordOrigin> refused() override;
  bool failed() override { return !status_ || sender_->failed(); }
  /// More records may follow if it succeeds.
  Result<void> finish() override;
  std::string_view doubt() const override { return doubt_; }
  std::size_t transaction_bytes_max() const override { return window_.bytes(); }
  Result<void> commit_transaction(const TransactionOffsets* offsets) override;
  bool left_aborted_records() const override { return left_aborted_; }
  void discard() override;
  Result<void> abort_transaction() override;
  Result<void> close() override;
  bool send_ahead() override;
  bool is_sending() const override;
  void expect_topics(TopicTest may_open) override { prefetch_.expect(std::move(may_open)); }

  /// If its configs cannot be described, the topic has Kafka's defaults.
  Result<TopicInfo> find_topic(const std::string& name) override;
  /// Opens the sender.
  [[nodiscard]] virtual Result<void> open();

 protected:
  /// Not after the first transaction has begun.
  Result<TopicProducer*> add_topic(const TopicInfo& topic) override;
  /// What every transactional id begins with.
  [[nodiscard]] std::string transactional_prefix() const;
  /// With a resume file and transactions: sends the held records, and lets go of them.
  [[nodiscard]] Result<void> send_and_drop_held();
  /// With a resume file: called before each record. False on failure.
  [[nodiscard]] virtual bool begin_record() { return true; }
  /// With a resume file: the record_checksum() of the last record sent to a partition.
  [[nodiscard]] std::uint64_t last_checksum(const TopicPartition& at) const;

  KafkaBackend& backend_;
  std::unique_ptr<Sender> sender_;
  Result<void> status_;  ///< the first failure
  /// What an interrupted run in a directory has stored already; see TargetProgress::unsaved.
  std::optional<UncheckpointedTail> tail_;

 private:
  class Topic;
  /// A partition's open batch in the transaction.
  struct HeldPartition {
    Topic* topic = nullptr;
    PartitionId partition;
    BatchBuilder builder;
  };
  /// The sealed batches of a transaction.
  struct Held {
    explicit Held(const std::string& scratch_dir) : batches(scratch_dir) {}
    void clear() {
      batches.clear();
      bytes = 0;
    }
    client::HeldBatches batches;
    std::size_t bytes = 0;  ///< before compression
  };
  /// The transaction of send_ahead().
  enum class Ahead : std::uint8_t {
    kNone,
    kOpen,     ///< the sender has got `ahead_batches_`
    kAborted,  ///< the next commit sends its batches again
  };

  Result<TopicInfo> create_topic(const std::string& name, const TopicSpec& spec) override;
  std::int64_t metadata_age_ms() const override;
  std::vector<std::string> topics_to_check() override;
  Result<void> add_partitions(TopicProducer& topic, const TopicInfo& now) override;
  void reconfigure(TopicProducer& topic) override;
  [[nodiscard]] Result<TopicPrefetch::Found> look_up(const std::string& name);
  [[nodiscard]] bool is_interrupted() const;
  [[nodiscard]] std::int64_t propagation_ms(const std::string& topic) const;
  [[nodiscard]] std::size_t held_batch_bytes() const;
  [[nodiscard]] Result<void> seal(std::size_t index);
  [[nodiscard]] Result<void> seal_all();
  [[nodiscard]] Result<void> produce_held(Held& held);
  [[nodiscard]] Result<void> begin_with(Held& held);
  [[nodiscard]] Result<void> await_sent(const Held& held);
  void drop_ahead();
  [[nodiscard]] Result<void> take_epoch();

  std::vector<std::unique_ptr<Topic>> open_;
  std::set<std::string> created_;
  TopicPrefetch prefetch_{backend_};
  std::shared_ptr<remote::Session> watch_;  ///< asks for metadata while the sender is busy
  std::unique_ptr<Held> held_;
  std::unique_ptr<Held> ahead_batches_;
  std::deque<HeldPartition> held_partitions_;
  std::string_view doubt_;
  remote::SendWindow window_;  ///< of whole transactions
  bool committed_ = false;
  bool left_aborted_ = false;
  Ahead ahead_ = Ahead::kNone;
  Result<void> queued_;        ///< the outcome of giving the sender the open transaction
  std::int64_t began_ms_ = 0;  ///< that transaction
};

/// The Producer for ProducerOptions::resume.
[[nodiscard]] std::unique_ptr<KafkaProducer> make_resuming_producer(KafkaBackend& backend,
                                                                    const ProducerOptions& options);

}  // namespace spool
