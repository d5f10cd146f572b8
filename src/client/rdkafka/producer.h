#pragma once
/// Records to a cluster: idempotent, in order within a partition, with an account of what was
/// acknowledged.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/cluster/record_marks.h"
#include "client/rdkafka/client.h"
#include "protocol/errors.h"
#include "record/builder.h"
#include "record/compress.h"
#include "record/record.h"

namespace spool::remote {

/// An acknowledged record. `record` is set only when contents were asked for; its offset is -1
/// where the cluster has acknowledged it without saying one (acks=0, or a second try).
struct Delivered {
  std::string_view topic;
  PartitionId partition;
  Offset offset;
  const RecordView* record = nullptr;
  Mark mark;
};

/// The error of a transactional call. One that requires an abort is Errc::kProducerLost, unless it
/// has a kind that another transaction would meet again.
[[nodiscard]] Error transaction_error(const Rdkafka& rd, const rd_kafka_error_t& error,
                                      std::string_view what, const Permissions& needs);

/// For one thread. What was added in order to one partition is stored in that order.
class Producer {
 public:
  /// librdkafka accepts compression levels up to 12, and reads -1 as the codec's default.
  static constexpr int nearest_level(int level) { return level < 0 ? 1 : std::min(level, 12); }

  struct Options {
    Client::Options client;
    /// Asked while the caller waits for acknowledgements; true ends the wait.
    std::function<bool()> give_up;
    std::optional<std::int64_t> timeout_ms;  ///< of each call of Transactions
    std::optional<std::string> acks;         ///< nullopt: the property, or all
    std::string transactional_id = {};       ///< of whoever uses transactions.h; empty: nobody
    std::optional<Codec> codec;              ///< nullopt: gzip, as long as the settings say nothing
    std::optional<int> level;
    std::optional<int> zstd_level;  ///< if set, zstd replaces the codec, for a large record
    std::optional<std::int64_t> linger_ms;
    std::optional<std::size_t> batch_bytes;
    std::size_t message_bytes_max = kMessageBytesMax;  ///< of a record, and a batch
    std::size_t batch_bytes_max = kBatchBytesMax;      ///< that every topic accepts
    bool follows = false;                              ///< errors that may_pass() are retried
    bool renews_id = false;  ///< and so are those that mean that the producer is lost
    bool resumes = false;    ///< the job has a resume file; needs `report`
    bool report = false;
    bool report_contents = false;
    /// Called by poll() and finish() for each acknowledged record in the order of all adds, and
    /// with nullptr when there are no more for now.
    std::function<void(const Delivered*)> on_delivered = {};
  };
  static constexpr std::size_t kMessageBytesMax = 1'048'588;  ///< Kafka's default
  static constexpr std::size_t kBatchBytesMax = 1'000'000;

  /// As long as the Producer.
  struct Topic {
    std::string name;
    rd_kafka_topic_t* handle = nullptr;
    std::int32_t partitions = 0;
    std::int64_t added = 0;
    std::int64_t refused = 0;       ///< that will not be stored, or nobody knows
    std::vector<bool> established;  ///< by partition: a batch has been acknowledged
    /// By partition: records that librdkafka has taken, including those sent again. Wraps around.
    std::unordered_map<std::int32_t, std::uint32_t> queued;
  };

  [[nodiscard]] static Result<std::unique_ptr<Producer>> open(Options options);
  ~Producer();
  Producer(const Producer&) = delete;
  Producer& operator=(const Producer&) = delete;

  /// Replaces librdkafka's instance, and forgets a failure. Nothing may be in flight.
  [[nodiscard]] Result<void> reopen();
  /// Makes the limits suit a topic's max.message.bytes, or a larger record. librdkafka's apply to
  /// all topics, so true means that reopen() is due.
  [[nodiscard]] bool fit_limit(std::size_t bytes);
  /// Takes effect at reopen().
  void set_zstd_level(std::optional<int> level) { options_.zstd_level = level; }
  [[nodiscard]] const Options& options() const { return options_; }
  /// After a refusal of at most `bytes`: whether reopen() will bring another codec or smaller
  /// batches, which may cure it. Without transactions the Producer does that itself.
  [[nodiscard]] bool adapt_to_refusal(std::size_t bytes);

  /// Until reopen(), which any call that sends may make.
  [[nodiscard]] Client& client() { return *client_; }
  [[nodiscard]] Result<Topic*> add_topic(const std::string& name, std::int32_t partitions);

  /// Adds a copy; waits when too much is under way. False when something has failed, or
  /// give_up() says so: finish() says why.
  [[nodiscard]] bool add(Topic& topic, PartitionId partition, TimestampMs timestamp,
                         std::optional<std::string_view> key, std::optional<std::string_view> value,
                         std::span<const HeaderView> headers, Mark mark);
  using Taken = BatchBuilder::Taken;
  /// Adds the delimited pieces at the front of `text`, up to a batch of them, up to one that is
  /// longer than `piece_max` or has no end. Their time is now. nullopt as add() has false.
  [[nodiscard]] std::optional<Taken> add_delimited(Topic& topic, PartitionId partition,
                                                   std::string_view text, char delimiter,
                                                   std::size_t piece_max, Mark first);
  /// Whether a batch's worth went to the partition since the last true: time for another one.
  [[nodiscard]] bool take_batch_done();

  /// Sends what was added, and waits a few milliseconds for the acknowledgement: whether all is
  /// acknowledged. For when the input pauses.
  bool push();
  /// Pushes until everything is acknowledged. False on failure, or if the client gives up.
  [[nodiscard]] bool drain();
  /// Readable when poll() has something to do.
  [[nodiscard]] int wake_fd() const { return wake_fd_; }
  void poll();
  /// What writing needs, to one topic or to all.
  [[nodiscard]] Permissions permissions(const Topic* only = nullptr) const;
  [[nodiscard]] bool failed() const { return failure_.has_value(); }
  /// Set once a broker has refused a batch for its codec, its size or one of its records.
  [[nodiscard]] kafka::ErrorCode refusal() const { return refusal_; }
  /// The record that finish() fails for, if it is known. All that precede it are stored.
  [[nodiscard]] std::optional<Mark> refused() const { return refused_; }
  /// In the transaction of a job that resumes: the records of the refused batches.
  [[nodiscard]] const std::vector<Mark>& suspects() const { return suspects_; }
  /// Waits until everything is acknowledged or has failed, or is given up. The first error there
  /// was; Errc::kCancelled where only that is wrong.
  [[nodiscard]] Result<void> finish();

  /// Records that nobody has spoken of yet. After finish() none.
  [[nodiscard]] std::int64_t under_way() const;
  /// Whether a broker has announced a pause for a quota, which is not over yet.
  [[nodiscard]] bool throttled() const;

  /// The requests that librdkafka has written to a connection, retries included. Transactions
  /// resets the first two.
  struct Sent {
    std::atomic<int> end_txn = 0;
    std::atomic<int> txn_offset_commit = 0;
    std::atomic<std::int64_t> unanswered_produce = 0;
  };
  [[nodiscard]] Sent& sent() const { return sent_; }

 private:
  /// RD_KAFKA_RESP_ERR__INVALID_DIFFERENT_RECORD, which librdkafka 2.0 lacks.
  static constexpr int kRefusedForAnotherRecord = -138;

  /// A copy of a record that is sent again, or reported after others.
  struct Kept {
    Topic* topic = nullptr;
    PartitionId partition;
    Offset offset;
    TimestampMs timestamp;
    std::optional<std::string> key, value;
    std::vector<std::pair<std::string, std::optional<std::string>>> headers;
    enum class Fate : std::uint8_t {
      kNotStored,
      /// While in a request. A purge that finds one half written closes the connection, and calls
      /// the earlier ones on it not persisted either.
      kPurged,
      kUnknown,
      kStored,
    };
    Fate fate = Fate::kNotStored;
    std::uint32_t position = 0;  ///< see RecordTag

    [[nodiscard]] std::vector<HeaderView> header_views() const;
    [[nodiscard]] std::size_t bytes() const;
  };

  /// A broker accepts any sequence number from a producer that it does not know yet, so a second
  /// batch could overtake a refused first one. Until a partition has acknowledged a batch,
  /// librdkafka therefore gets no more records for it than it should put into one.
  struct FirstBatch {
    std::int64_t bytes_left = 0;
    std::int64_t records_left = 0;
    std::int64_t open_until_ms = 0;
  };
  /// Accounts for a record. False if await_acknowledgements() must come first.
  [[nodiscard]] bool admit(Topic& topic, PartitionId partition, std::size_t bytes);

  Producer(Options options, const Rdkafka& rd);
  [[nodiscard]] Result<void> attach(Topic& topic);
  void release_client();
  [[nodiscard]] rd_kafka_resp_err_t fatal_error() const;
  [[nodiscard]] static Error unacknowledged();
  [[nodiscard]] bool note_mark(Mark next);
  // These three send nothing again. The last two are also false once the producer is halted.
  bool flush();
  [[nodiscard]] bool await_acknowledgements();
  [[nodiscard]] bool enqueue(Topic& topic, PartitionId partition, TimestampMs timestamp,
                             std::optional<std::string_view> key,
                             std::optional<std::string_view> value,
                             std::span<const HeaderView> headers, std::int64_t number);
  // In producer_resend.cc.
  [[nodiscard]] bool halted() const;
  /// Whether a batch with this error is resent unchanged by a new client instance.
  [[nodiscard]] bool outlasts(kafka::ErrorCode code) const;
  /// Keeps a failed record for resend(), if a refusal may be the cause.
  [[nodiscard]] bool keep_returned(const rd_kafka_message_t& message, std::int64_t number);
  void note_suspect(std::int64_t number);
  [[nodiscard]] bool take_back();
  [[nodiscard]] Kept::Fate fate_of(const rd_kafka_message_t& message) const;
  [[nodiscard]] std::string_view reason_not_to_resend() const;
  [[nodiscard]] bool replace_client();
  [[nodiscard]] bool outlast_error();
  bool resend();

  static void on_message(rd_kafka_t* handle, const rd_kafka_message_t* message, void* opaque);
  void take_report(const rd_kafka_message_t& message);
  void keep(const rd_kafka_message_t& message, Kept& kept, bool contents) const;
  void report(const Kept& kept);
  void refuse(const rd_kafka_message_t& message, std::int64_t number);
  [[nodiscard]] bool wait_for_room();
  void expect_reports(std::int64_t records);
  [[nodiscard]] bool take_in(Topic& topic, std::int64_t records, std::size_t bytes);
  void fail_with(Error error);
  void fail_on(const Topic& topic, std::int32_t partition, rd_kafka_resp_err_t code,
               std::string_view message = {});
  void fail_on(const Kept& record, rd_kafka_resp_err_t code) {
    fail_on(*record.topic, record.partition.value(), code);
  }
  void note_login();
  void explain_failed_transaction();

  Options options_;
  const bool codec_given_;
  mutable Sent sent_;  ///< outlives the client, whose threads count
  std::unique_ptr<Client> client_;
  const Rdkafka& rd_;
  int wake_fd_ = -1;
  std::map<std::string, std::unique_ptr<Topic>> topics_;
  std::vector<rd_kafka_message_t> batch_;
  std::map<std::pair<Topic*, std::size_t>, FirstBatch> first_batches_;
  std::int64_t added_ = 0;                 ///< also the number of the last record
  Marks marks_;                            ///< by number
  std::map<std::int64_t, Kept> returned_;  ///< by number
  std::optional<Mark> refused_;
  std::vector<Mark> suspects_;
  std::size_t sticky_bytes_ = 0;
  std::optional<Error> failure_;
  bool awaits_invalid_record_ = false;  ///< `failure_` comes from a valid record of its batch
  std::deque<Kept> reports_;            ///< from record `reported_` + 1 on
  std::int64_t reported_ = 0;
  /// Left of the first records, which go alone to find out whether the codec is accepted.
  std::optional<std::int64_t> probe_bytes_;
  std::int64_t throttled_until_ms_ = 0;
  int waits_for_room_ = 0;            ///< in a row
  bool binary_header_names_ = false;  ///< librdkafka returns a name only up to a NUL
  bool said_some_ = false;
  kafka::ErrorCode refusal_ = kafka::ErrorCode::kNone;
  std::optional<std::int64_t> erring_since_ms_;  ///< during resend()
  bool told_of_loss_ = false;                    ///< until the end of resend()
  Outage outage_;                                ///< since `erring_since_ms_`
  bool given_up_ = false;                        ///< finish() has purged the records
  bool unexplained_ = false;  ///< `failure_` is only the symptom of a failed transaction
};

}  // namespace spool::remote
