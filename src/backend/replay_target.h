#pragma once
/// Where replayed records go: a directory or a cluster.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "backend/producer.h"
#include "backend/replay_book.h"
#include "record/compress.h"
#include "record/record.h"
#include "store/store.h"

namespace spool {

/// A record on its way. Borrowed for the call.
struct OutgoingRecord {
  TimestampMs timestamp;
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
  std::span<const HeaderView> headers;
  Codec codec = Codec::kNone;  ///< of the batch that it came in
  /// Where its batch is to say what is in it: the producer id of its source partition, and its
  /// offset there. Such a batch has records of one source only. -1: nothing is said.
  std::int64_t producer_id = -1;
  Offset source_offset;

  [[nodiscard]] ProducerRecord contents() const { return {timestamp, key, value, headers}; }
};

[[nodiscard]] Error record_too_large(const OutgoingRecord& record, std::string_view topic);

/// For one thread.
class ReplayTarget {
 public:
  virtual ~ReplayTarget() = default;

  /// For copying stored batches; null for a cluster.
  [[nodiscard]] virtual ReplayWriter* directory() { return nullptr; }

  /// Errc::kNotFound.
  [[nodiscard]] virtual Result<TopicInfo> find_topic(const std::string& name) = 0;
  /// Errc::kExists.
  [[nodiscard]] virtual Result<TopicInfo> create_topic(const std::string& name,
                                                       std::int32_t partitions,
                                                       const TopicConfig& config) = 0;
  /// For --resume FILE, before anything else but the two above.
  [[nodiscard]] virtual Result<std::unique_ptr<ReplayBook>> open_book(const std::string& path,
                                                                      ResumeKind kind) = 0;

  /// The number by which the calls below name the topic.
  virtual std::size_t add_topic(TopicInfo topic) = 0;
  [[nodiscard]] virtual const TopicInfo& topic(std::size_t number) const = 0;

  /// Errc::kTooLarge for a record that the topic's max.message.bytes does not take.
  [[nodiscard]] virtual Result<void> add(std::size_t topic, PartitionId partition,
                                         const OutgoingRecord& record) = 0;
  /// Adds delimited values from the front of `text`, as TopicProducer::send_delimited() does, and
  /// may likewise take none. `first` describes the first of them, apart from its value.
  [[nodiscard]] virtual Result<BatchBuilder::Taken> add_delimited(
      std::size_t /*topic*/, PartitionId /*partition*/, const OutgoingRecord& /*first*/,
      std::string_view /*text*/, char /*delimiter*/, std::size_t /*value_max*/) {
    return BatchBuilder::Taken{};
  }
  /// Lets go what waits for company: others see it soon.
  [[nodiscard]] virtual Result<void> flush() = 0;

  /// What a sync is followed by, or none.
  using Then = std::function<Result<void>()>;
  /// Whether to call sync_beside(): no sync is under way, or so much is not synced that it must be
  /// waited for.
  [[nodiscard]] virtual bool may_sync() = 0;
  /// Makes what was added before durable, if possible beside the caller, and runs `then`. Waits for
  /// the one before, and gives its error.
  [[nodiscard]] virtual Result<void> sync_beside(Then then) = 0;
  /// On return all that was added is durable and `then` has run. `then` is left out when anything
  /// has failed.
  [[nodiscard]] virtual Result<void> sync_now(Then then) = 0;
  /// sync_now() is to come first.
  [[nodiscard]] virtual Result<void> close() = 0;

  [[nodiscard]] virtual std::int64_t unsynced_bytes() const = 0;
  [[nodiscard]] virtual std::int64_t bytes() const = 0;
};

}  // namespace spool
