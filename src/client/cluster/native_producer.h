#pragma once
/// The native client's producer. It builds batches itself, because librdkafka's work for each
/// record takes several times as long as all the rest. Batches have a producer id and sequence
/// numbers, and unanswered ones are sent again, so none is lost, duplicated or reordered.
/// Without idempotence a partition has one batch in flight, and a retry may duplicate it.
///
/// The caller's thread builds the batches. The sender thread compresses them and sends those of one
/// leader in one request, with up to five requests in flight: a broker recognizes so many repeats.
/// A batch that a broker refuses for its contents is halved, until one record is left to blame.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "client/cluster/native_transactions.h"
#include "client/cluster/produce_rules.h"
#include "client/cluster/record_marks.h"
#include "client/cluster/send_window.h"
#include "record/builder.h"

namespace spool::remote {

/// For one thread.
class NativeProducer {
 public:
  struct Options {
    ClientOptions client;
    /// Asked ten times a second while the caller waits for acknowledgements; true ends the wait.
    std::function<bool()> give_up;
    std::optional<Codec> codec;  ///< unset: as produce_rules.h says
    std::optional<int> level;
    std::optional<int> zstd_level = {};  ///< for a record that needs zstd
    std::optional<std::size_t> batch_bytes = {};
    std::string transactional_id = {};  ///< empty: the producer is only idempotent
    bool keeps_stored = false;          ///< for take_stored()
    bool wakes_for_stored = false;      ///< each acknowledgement makes wake_fd() readable
    bool idempotent = true;
    bool leader_acks = false;  ///< acks=1, which rules out idempotence
    /// How often a batch may be sent again. Following a leader that has moved does not count.
    std::optional<std::int64_t> retries = {};
    std::int64_t retry_backoff_ms = 0;
    std::size_t requests_max = SIZE_MAX;  ///< in flight to one broker; never more than five
    bool follows = false;                 ///< as for Session::retry_passing_errors()
    /// Whether to go on under a new producer id, with a warning, if a broker has lost track of it.
    bool renews_id = false;
  };
  class Topic;

  /// Connects to a bootstrap server.
  [[nodiscard]] static Result<std::unique_ptr<NativeProducer>> open(Options options);
  /// What is not acknowledged is given up.
  ~NativeProducer();
  NativeProducer(const NativeProducer&) = delete;
  NativeProducer& operator=(const NativeProducer&) = delete;

  // The sender has these three from a record until the next successful finish() or pause(), or
  // stop().
  [[nodiscard]] const std::shared_ptr<Session>& session() const { return session_; }
  [[nodiscard]] NativeTransactions& transactions() { return transactions_; }
  [[nodiscard]] const std::set<TopicPartition>& in_transaction() const { return in_transaction_; }

  /// With a transactional id: the records that follow are a transaction of this epoch.
  void begin(const kafka::TxnProducer& producer);
  [[nodiscard]] Topic& add_topic(const std::string& name, std::size_t message_bytes_max);

  using Taken = BatchBuilder::Taken;
  /// Adds the delimited pieces at the front of `text`, up to one that is longer than `piece_max` or
  /// has no end, or until a batch is full. Waits while too much is in flight. nullopt after a
  /// failure, or if the client gives up.
  [[nodiscard]] std::optional<Taken> add_delimited(Topic& topic, PartitionId partition,
                                                   TimestampMs timestamp, std::string_view text,
                                                   char delimiter, std::size_t piece_max,
                                                   Mark first);
  /// Adds any record that the topic accepts. A negative timestamp means now. False on failure.
  [[nodiscard]] bool add(Topic& topic, PartitionId partition, TimestampMs timestamp,
                         std::optional<std::string_view> key, std::optional<std::string_view> value,
                         std::span<const HeaderView> headers, Mark mark);
  /// Adds a copy of a sealed batch without a producer, of at most batch_limit() bytes.
  [[nodiscard]] bool add_sealed(Topic& topic, PartitionId partition, Bytes batch);
  /// The size of a full batch, which depends on the link too.
  [[nodiscard]] std::size_t batch_limit(const Topic& topic) const;
  /// Whether a batch was filled since the last call.
  [[nodiscard]] bool take_batch_done() { return std::exchange(batch_done_, false); }
  /// Sends what was added. Unless `now`, it returns false instead while earlier batches are not
  /// acknowledged, and wake_fd() tells when they are.
  [[nodiscard]] bool push(bool now);
  /// Also readable after a failure. An eventfd.
  [[nodiscard]] int wake_fd() const { return wake_fd_; }
  [[nodiscard]] bool failed();
  /// The record that finish() fails for, if it is one. Its partition has all that precede it.
  [[nodiscard]] std::optional<Mark> refused();
  /// Waits until the sender has nothing to do.
  [[nodiscard]] Result<void> pause();
  /// Waits until everything is acknowledged or has failed. Errc::kCancelled if it is given up.
  [[nodiscard]] Result<void> finish();
  /// Ends the sender. Nothing more may be added.
  void stop();

  [[nodiscard]] static std::int64_t added(const Topic& topic);
  [[nodiscard]] std::int64_t acknowledged(const Topic& topic);
  /// Records that are not acknowledged.
  [[nodiscard]] std::int64_t under_way();
  /// Since the last call, in the order of each partition's log.
  [[nodiscard]] std::vector<Stored> take_stored();

 private:
  struct Partition {
    Topic* topic = nullptr;
    TopicPartition at;
    // The caller's.
    std::unique_ptr<BatchBuilder> open = {};
    Marks marks = {};     ///< of `open`
    bool listed = false;  ///< in `unflushed_`
    // The sender's.
    bool blocked = false;  ///< by a refused record
    std::int64_t producer_id = -1;
    std::int16_t epoch = -1;  ///< that `sequence` counts in
    std::int32_t sequence = 0;
    std::int32_t in_flight = 0;
    std::optional<std::int64_t> acknowledged_ms = {};
    Offset end{0};  ///< of the last acknowledged batch
  };
  struct Batch {
    Partition* partition = nullptr;
    std::unique_ptr<BatchBuilder> builder;
    Marks marks;
    std::size_t bytes = 0;                             ///< before compression
    std::int32_t sequence = -1;                        ///< until it is first sent
    Codec codec = Codec::kNone;                        ///< of `sealed`
    kafka::ErrorCode error = kafka::ErrorCode::kNone;  ///< of the last response
    MutableBytes sealed = {};  ///< in the builder or `given`; may be empty until it is first sent
    bool repeated = false;     ///< an earlier copy may have been stored
    std::int64_t retries = 0;
    /// From add_sealed(). `builder` is then empty until unpack(), and `bytes` is the size of this.
    Buffer given = {};
    bool needs_zstd = false;  ///< its only record was too large with the default codec

    [[nodiscard]] std::int32_t records() const {
      return builder->empty() ? BatchHeader::decode(given.data()).count : builder->count();
    }
    [[nodiscard]] Result<void> unpack();
  };
  struct Request {
    client::Connection* leader = nullptr;
    std::vector<Batch> batches;
    std::int64_t sent_ms = 0;
    std::size_t acknowledged_before = 0;  ///< `acknowledged_bytes_` then
  };

  NativeProducer(Options options, std::shared_ptr<std::atomic<bool>> stopping,
                 std::shared_ptr<Session> session);
  [[nodiscard]] Partition& partition_of(Topic& topic, PartitionId partition);
  [[nodiscard]] BatchBuilder& open_batch(Partition& partition, Mark next);
  [[nodiscard]] bool await_room();
  [[nodiscard]] bool hand_over(Partition& partition);
  void enqueue(Partition& partition);
  void wake_sender();
  [[nodiscard]] bool hand_over_all();
  [[nodiscard]] bool wait(std::int64_t ms, const std::function<bool()>& done);

  // The sender's thread.
  void run();
  void drain();
  [[nodiscard]] Result<void> step();
  [[nodiscard]] bool batches_come_first();
  [[nodiscard]] Result<void> prepare();
  [[nodiscard]] Result<bool> send_request();
  [[nodiscard]] Result<void> seal(Batch& batch);
  void number(Batch& batch);
  [[nodiscard]] Result<void> take_response(Request& request);
  [[nodiscard]] Result<void> receive();
  [[nodiscard]] Result<void> rework();
  [[nodiscard]] Result<bool> shrink(Batch& batch);
  void halve(std::size_t index);
  [[nodiscard]] Result<void> refuse(const Batch& batch, const Error& why);
  [[nodiscard]] Result<void> restart_sequence(Partition& partition);
  [[nodiscard]] Result<void> renew_id(const Batch& refused);
  void acknowledge(Batch batch, Offset base, TimestampMs append_time);
  [[nodiscard]] Result<void> recover(Error why);
  [[nodiscard]] bool count_retries();
  void take_back();

  const Options options_;
  const std::shared_ptr<std::atomic<bool>> stopping_;
  const std::shared_ptr<Session> session_;
  NativeTransactions transactions_;
  std::vector<std::unique_ptr<Topic>> topics_;
  std::int64_t added_ = 0;
  std::vector<Partition*> unflushed_;  ///< that have got records since hand_over_all()
  std::size_t unflushed_bytes_ = 0;    ///< of their open batches
  SendWindow window_;                  ///< half for those, half for the queue
  const int wake_fd_;
  const int queued_fd_;  ///< wakes the sender if `awaits_batches_`
  bool batch_done_ = false;

  // The sender's. A partition's batches are older in `in_flight_` than in `ready_` than in
  // `queue_`.
  kafka::TxnProducer producer_;
  std::set<TopicPartition> in_transaction_;
  Codec codec_ = options_.codec.value_or(kDefaultCodec);
  Compressor compressor_ = make_compressor(codec_, options_.level);
  std::size_t acknowledged_bytes_ = 0;
  std::deque<Batch> ready_;
  std::deque<Request> in_flight_;

  std::mutex mutex_;  ///< guards all below
  std::condition_variable to_send_, progress_;
  std::vector<Batch> queue_;
  std::size_t queued_bytes_ = 0;  ///< of all batches that are not acknowledged
  bool sending_ = false;          ///< the sender has work, and may use the session
  std::vector<std::unique_ptr<BatchBuilder>> spare_;
  std::int64_t acknowledged_ = 0;
  std::vector<Stored> stored_;
  bool wake_when_idle_ = false;
  bool awaits_batches_ = false;
  std::optional<std::pair<Mark, Error>> refusal_;  ///< other partitions are still written
  std::optional<Error> failure_;
  std::thread thread_;
};

}  // namespace spool::remote
