#pragma once
/// Records to one topic, in batches of our own making: librdkafka handles each record by
/// itself, and that takes several times as long as all the rest. As there nothing is lost, stored
/// twice or out of order in a partition: batches have a producer id and sequence numbers, and what
/// was not answered is sent again.
///
/// The caller's thread cuts lines into batches; another one compresses and sends them, with up to
/// five under way: so many a broker recognises when they come again.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "client/cluster/raw_topic.h"
#include "record/builder.h"

namespace spool::remote {

/// For one thread.
class LineProducer {
 public:
  struct Transaction {
    std::string id;
    std::int64_t producer_id = -1;
    std::int16_t epoch = 0;
    /// Called by the caller's thread before a batch leaves it.
    std::function<Result<void>()> before_send;
  };
  struct Options {
    ClientOptions client;  ///< settings and tell count
    Codec codec = Codec::kZstd;
    std::optional<int> level = 1;
    std::size_t message_bytes_max = 0;  ///< of the topic
    std::optional<Transaction> transaction = {};
  };

  /// suits_own_connections() says whether it is for a cluster.
  [[nodiscard]] static Result<std::unique_ptr<LineProducer>> open(Options options,
                                                                  const std::string& topic);
  /// What is not acknowledged is given up.
  ~LineProducer();
  LineProducer(const LineProducer&) = delete;
  LineProducer& operator=(const LineProducer&) = delete;

  using Taken = BatchBuilder::Taken;
  /// Adds the delimited pieces at the front of `text`, up to one that is longer than `piece_max` or
  /// has no end, or until a batch is full. Waits when too much is under way; nullopt when something
  /// has failed, or the client's give_up() says so.
  [[nodiscard]] std::optional<Taken> add_delimited(PartitionId partition, std::string_view text,
                                                   char delimiter, std::size_t piece_max);
  /// Adds any record that the topic accepts. A negative timestamp means now. False on failure.
  [[nodiscard]] bool add(PartitionId partition, TimestampMs timestamp,
                         std::optional<std::string_view> key, std::optional<std::string_view> value,
                         std::span<const HeaderView> headers);
  /// Whether a batch was filled since the last call.
  [[nodiscard]] bool take_batch_done() { return std::exchange(batch_done_, false); }
  /// Sends what was added, and waits a few milliseconds: whether all is acknowledged.
  [[nodiscard]] bool push();
  [[nodiscard]] bool failed();
  /// Waits until everything is acknowledged or has failed. `give_up` is asked ten times a second;
  /// true ends the wait: Errc::kCancelled, and what is left is still under way.
  [[nodiscard]] Result<void> finish(const std::function<bool()>& give_up);

  [[nodiscard]] std::int64_t added() const { return added_; }
  /// Records that are not acknowledged.
  [[nodiscard]] std::int64_t under_way();
  /// The offset after the last batch that each partition acknowledged since the last call.
  [[nodiscard]] std::map<PartitionId, Offset> take_ends();

 private:
  struct Batch {
    PartitionId partition;
    std::unique_ptr<BatchBuilder> builder;
    Bytes sealed;            ///< in the builder
    Offset base_offset{-1};  ///< if the broker has told it
  };

  using GiveUp = std::function<bool()>;
  static constexpr std::size_t kPieceShare = 8;

  explicit LineProducer(Options options) : options_(std::move(options)) {}
  [[nodiscard]] std::size_t batch_bytes() const {
    return options_.message_bytes_max - 2 * (options_.message_bytes_max / kPieceShare);
  }
  [[nodiscard]] bool hand_over(PartitionId partition, std::unique_ptr<BatchBuilder>& builder,
                               const GiveUp& give_up);
  [[nodiscard]] bool hand_over_all(const GiveUp& give_up);
  [[nodiscard]] bool wait_until_done(std::int64_t ms);
  [[nodiscard]] std::unique_ptr<BatchBuilder> spare_builder();

  // The sender's thread.
  void run();
  [[nodiscard]] Result<void> work();
  [[nodiscard]] bool may_send(PartitionId partition) const;
  [[nodiscard]] std::optional<Batch> next_batch();
  [[nodiscard]] Result<void> seal(Batch& batch);
  [[nodiscard]] Result<void> send(const Batch& batch);
  [[nodiscard]] Result<kafka::ErrorCode> receive(Batch& batch);
  [[nodiscard]] Result<void> send_again(const Error& why);
  void done(Batch batch);

  const Options options_;
  std::unique_ptr<RawTopic> topic_;  ///< the sender's
  std::atomic<bool> give_up_{false};
  std::atomic<bool> opened_{false};
  std::map<PartitionId, std::unique_ptr<BatchBuilder>> open_;
  std::int64_t added_ = 0;
  std::size_t unflushed_bytes_ = 0;  ///< given to add() since hand_over_all()
  bool batch_done_ = false;

  std::int64_t producer_id_ = -1;
  std::map<PartitionId, std::int32_t> sequences_;  ///< the next ones
  std::map<PartitionId, std::int64_t> last_ack_ms_;
  std::optional<Compressor> compressor_;
  std::deque<Batch> sent_;  ///< and not answered, in order

  std::mutex mutex_;  ///< guards all below
  std::condition_variable to_send_, progress_;
  std::deque<Batch> queue_;
  std::vector<std::unique_ptr<BatchBuilder>> spare_;
  std::int64_t acknowledged_ = 0;
  std::map<PartitionId, Offset> ends_;
  std::optional<Error> failure_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace spool::remote
