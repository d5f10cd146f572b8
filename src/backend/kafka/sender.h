#pragma once
/// Sends records to a cluster, by the native client or by librdkafka. KafkaBackend::sender() makes
/// the choice, and each implementation keeps its own rules for producer epochs.
///
/// With a transactional id the calls go: take_epoch(), begin(), records, finish(), then commit() or
/// abort(); and again from take_epoch().

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/kafka/kafka_backend.h"
#include "backend/producer.h"
#include "base/long_wait.h"
#include "client/cluster/native_transactions.h"
#include "client/cluster/produce_rules.h"
#include "client/cluster/record_marks.h"
#include "client/cluster/transaction_markers.h"

namespace spool {

/// The epoch of a producer that does not tell its own. No coordinator gives this one out.
inline constexpr std::int16_t kUnknownEpoch = INT16_MAX;

/// For one thread. Borrows the backend and the options.
class Sender {
 public:
  /// Owned by its Sender. After a false or nullopt, Sender::finish() has the error.
  class Topic {
   public:
    virtual ~Topic() = default;
    /// Blocks while too much is in flight.
    [[nodiscard]] virtual bool add(PartitionId partition, const ProducerRecord& record) = 0;
    /// As TopicProducer::send_delimited().
    [[nodiscard]] virtual std::optional<BatchBuilder::Taken> add_delimited(
        PartitionId partition, std::optional<TimestampMs> timestamp, std::string_view text,
        char delimiter, std::size_t value_max, const RecordOrigin& first) = 0;
    /// Whether add_batch() can send a batch from Sender::seal() as it is. If not, the caller adds
    /// its records.
    [[nodiscard]] virtual bool takes_batch(Bytes /*batch*/) const { return false; }
    [[nodiscard]] virtual bool add_batch(PartitionId /*partition*/, Bytes /*batch*/) {
      return false;
    }
    /// If not, add() must not get a record with the timestamp 0.
    [[nodiscard]] virtual bool keeps_timestamp_zero() const { return true; }
    /// Announces a record that will be added once a transaction has begun.
    [[nodiscard]] virtual bool expect(const ProducerRecord& /*record*/) { return true; }
    /// The topic has other configs now.
    virtual void reconfigure(const TopicInfo& /*now*/) {}
    /// Prepares for records to the partitions that Sender::find_topic() has found `now`.
    [[nodiscard]] virtual Result<void> add_partitions(const TopicInfo& /*now*/) { return {}; }
    [[nodiscard]] virtual std::int64_t sent() const = 0;
    [[nodiscard]] virtual std::int64_t acknowledged() const = 0;
  };

  virtual ~Sender() = default;
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  [[nodiscard]] virtual Result<void> open() = 0;
  /// With a resume file: for requests about the target, while nothing is in flight. Null if the
  /// native client cannot connect.
  [[nodiscard]] virtual std::shared_ptr<remote::Session> session() const = 0;
  /// Likewise, for the transactional id.
  [[nodiscard]] virtual remote::NativeTransactions* coordinator() = 0;
  /// Requires a coordinator().
  [[nodiscard]] remote::TransactionMarkers& markers();

  /// Asks again for `wait_ms` while the topic is unknown. Its configs are not loaded.
  [[nodiscard]] virtual Result<TopicInfo> find_topic(const std::string& name, std::int64_t wait_ms);
  [[nodiscard]] virtual Result<remote::Properties> topic_configs(const std::string& name);
  /// Not after a transaction has begun. `wait_ms` is as for find_topic().
  [[nodiscard]] virtual Result<Topic*> add_topic(const TopicInfo& topic, std::int64_t wait_ms) = 0;

  /// The option or property, or else the codec that is tried first.
  [[nodiscard]] Codec codec() const { return codec_.value_or(remote::kDefaultCodec); }
  /// The codec with which this sender gets the record into a batch of `limit` bytes, if any.
  [[nodiscard]] std::optional<Codec> fitting_codec(const ProducerRecord& record,
                                                   std::size_t limit) const;
  /// The records that Topic::expect() has announced are committed or dropped.
  virtual void forget_expected() {}
  /// The option or property, if there is one.
  [[nodiscard]] std::optional<std::size_t> batch_bytes() const { return batch_bytes_; }
  /// Seals a batch that a transaction holds, in the form that is cheapest to send.
  [[nodiscard]] virtual Result<MutableBytes> seal(BatchBuilder& builder) {
    return builder.seal(Codec::kNone, nullptr);
  }
  /// From now on a signal leaves time for acknowledgements.
  void note_sending() { sending_.store(true, std::memory_order_relaxed); }
  /// Whether a batch was filled since the last call.
  [[nodiscard]] virtual bool take_batch_done() = 0;

  // As for a Producer.
  [[nodiscard]] virtual int wake_fd() const = 0;
  virtual void poll() = 0;
  [[nodiscard]] virtual bool flush() = 0;
  [[nodiscard]] bool failed() { return wait_.timed_out || has_error(); }
  [[nodiscard]] virtual std::optional<RecordOrigin> refused() = 0;
  /// After flush(): whether finish() would have to wait.
  [[nodiscard]] bool is_sending() { return !failed() && in_flight() > 0; }
  /// Waits until all records are acknowledged or have failed. More may follow if it succeeds.
  [[nodiscard]] Result<void> finish();
  /// With a resume file: what was acknowledged since the last call, in the order of each log.
  [[nodiscard]] virtual std::vector<remote::Stored> take_stored() = 0;

  /// Whether a commit can be repeated later without touching another transaction, and each
  /// transaction can have its own timeout.
  [[nodiscard]] virtual bool has_epoch_per_transaction() const = 0;
  [[nodiscard]] virtual bool has_epoch() const = 0;
  /// Makes sure of an epoch that no delayed request of an earlier transaction can reach. The first
  /// one aborts what an earlier producer left open, and fences it. `timeout_ms` counts only with
  /// has_epoch_per_transaction(). Returns the producer as far as it is known.
  [[nodiscard]] virtual Result<kafka::TxnProducer> take_epoch(
      std::optional<std::int32_t> timeout_ms) = 0;
  /// Only aborts and fences. Before the first topic is added.
  [[nodiscard]] virtual Result<void> fence() = 0;
  /// While the result lives, a long time without progress gives a warning.
  [[nodiscard]] std::shared_ptr<void> watch_transaction();
  [[nodiscard]] virtual Result<void> begin() = 0;
  [[nodiscard]] virtual Result<void> add_offsets(const remote::GroupCommit& commit) = 0;
  /// After Errc::kCancelled or Errc::kUnreachable the outcome is unknown.
  [[nodiscard]] virtual Result<void> commit() = 0;
  /// If this fails, the transaction times out. It never undoes a commit() that took effect.
  virtual void abort() = 0;
  /// After abort(): whether sending the transaction's `bytes` again may succeed, with another codec
  /// or in smaller batches. `limits_known`: so far they have kept to the topics' limits.
  [[nodiscard]] virtual Result<bool> adapt_to_refusal(std::size_t /*bytes*/,
                                                      bool /*limits_known*/) {
    return false;
  }
  /// After the last commit: waits a few seconds at most until consumers can see it.
  virtual void await_visible() = 0;

 protected:
  /// `transactional_id` is empty for a producer without transactions.
  Sender(KafkaBackend& backend, const ProducerOptions& options, std::string transactional_id);

  /// Calls `connect` to open a native session, and waits for a broker that is starting.
  [[nodiscard]] Result<void> connect_natively(const std::function<Result<void>()>& connect);
  /// Errc::kUnreachable if the native `request` has no answer within `ms`.
  [[nodiscard]] Result<void> within(std::int64_t ms, const std::function<Result<void>()>& request);
  /// Asked by the caller's thread while it waits for acknowledgements, or for room to send.
  [[nodiscard]] bool gives_up();
  /// nullopt is the codec's own default.
  [[nodiscard]] std::optional<int> level_of(Codec codec) const;
  /// Restarts the wait that --timeout limits.
  void note_progress() {
    if (timeout_ms_) wait_.in_flight = -1;
  }
  /// The size of the largest batch that the topic accepts.
  [[nodiscard]] static std::size_t message_limit(const TopicInfo& topic);

  KafkaBackend& backend_;
  const ProducerOptions& options_;
  const std::string transactional_id_;
  /// Without an acknowledgement. A group member has none, because it outlasts outages.
  const std::optional<std::int64_t> timeout_ms_;
  remote::ClientOptions client_;
  std::optional<Codec> codec_;  ///< if the user has chosen one

 private:
  /// Whether its batches are deflated by zlib at every level.
  [[nodiscard]] virtual bool uses_zlib() const { return false; }
  [[nodiscard]] virtual bool has_error() = 0;
  [[nodiscard]] virtual Result<void> await_acknowledgements() = 0;
  /// Records that are not acknowledged.
  [[nodiscard]] virtual std::int64_t in_flight() = 0;
  /// Whether a broker has announced a pause for a quota, which is not over yet.
  [[nodiscard]] virtual bool throttled() const = 0;
  void ignore_properties();
  void set_timeouts();

  std::optional<remote::TransactionMarkers> markers_;
  std::optional<std::size_t> batch_bytes_;
  std::atomic<bool> sending_ = false;
  std::atomic<std::int64_t> deadline_ms_ = INT64_MAX;  ///< of within()
  bool addresses_checked_ = false;
  std::weak_ptr<std::optional<LongWait>> watch_;
  /// The wait for acknowledgements.
  struct {
    std::int64_t in_flight = -1;  ///< when last asked; -1 if a record was taken since
    std::int64_t progress_ms = 0;
    bool finishing = false;
    bool timed_out = false;
  } wait_;
};

[[nodiscard]] std::unique_ptr<Sender> make_native_sender(KafkaBackend& backend,
                                                         const ProducerOptions& options,
                                                         std::string transactional_id);
[[nodiscard]] std::unique_ptr<Sender> make_librdkafka_sender(KafkaBackend& backend,
                                                             const ProducerOptions& options,
                                                             std::string transactional_id);

}  // namespace spool
