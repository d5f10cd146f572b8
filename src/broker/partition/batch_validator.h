#pragma once
/// Validates produced batches against the record format and the topic's configs.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "protocol/errors.h"
#include "record/batch.h"
#include "record/compress.h"
#include "store/topic_config.h"

namespace spool::broker {

/// A record that caused its batch to be rejected (KIP-467).
struct InvalidRecord {
  std::int32_t index = 0;  ///< within the batch
  const char* reason = "";
};
/// Per response. A small compressed batch can hold millions of invalid records.
inline constexpr std::size_t kInvalidRecordsMax = 10'000;

/// What a client is told of a batch.
struct Appended {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::string message;  ///< where there is an error
  Offset base{-1};
  std::int64_t append_time_ms = -1;  ///< with log append time
  Offset log_start{-1};
  Offset upto{0};   ///< what has to be on disk for acks=all
  Epoch epoch{-1};  ///< the leader epoch that it was appended under
  /// With INVALID_TXN_STATE: the producer was not admitted to this partition, and may be yet.
  bool not_admitted = false;
  /// It gives more than was asked for when it is decompressed, is to be packed in another way, or
  /// the partition is parked: judge() and append it where nobody waits.
  bool takes_long = false;
  std::int64_t unpacked_bytes = 0;  ///< what was decompressed to look at it
  std::vector<InvalidRecord> invalid_records = {};
};

/// What a batch has to fit.
enum class Rules : std::uint8_t {
  kClients,  ///< all that Kafka's brokers ask of their clients
  /// The same from Produce v12 on, where each transaction has its own epoch (KIP-890).
  kEpochPerTransaction,
  kLocal,  ///< what a local command asks of itself: the topic's own max.message.bytes
};

/// One that was not stored.
[[nodiscard]] Appended refused(kafka::ErrorCode code, std::string message);
[[nodiscard]] Appended refused_as_closed();

/// The checks that need a batch's records. A copy of the configs, so it is usable without a lock.
struct RecordPolicy {
  bool correct_header = false;   ///< set the timestamp type and max timestamp
  bool log_append_time = false;  ///< the topic's timestamp type
  TimestampMs earliest{INT64_MIN};
  TimestampMs latest{INT64_MAX};
  bool require_keys = false;
  std::optional<Codec> recompress;
  int level = 0;
  std::size_t batch_limit = SIZE_MAX;  ///< which the recompressed batch must fit

  /// Returns the rejection, if any. Fills `recompressed` if the batch must be recompressed.
  [[nodiscard]] std::optional<Appended> apply(MutableBytes records, Buffer& recompressed) const;
};

/// Guarded by the partition's mutex.
class BatchValidator {
 public:
  BatchValidator(Clock& clock, const TopicConfig& config) : clock_(clock), config_(config) {}
  void configure(const TopicConfig& config) { config_ = config; }

  struct Verdict {
    BatchHeader header;
    std::optional<Appended> rejection;
    std::int64_t decompressed_bytes = 0;
  };
  /// Decompresses at most `budget` bytes. Without a budget, policy() must have been applied.
  [[nodiscard]] Verdict validate(MutableBytes records, Rules rules, bool replicated,
                                 std::optional<std::int64_t> budget) const;
  [[nodiscard]] RecordPolicy policy(const BatchView& batch, Rules rules) const;

 private:
  [[nodiscard]] std::optional<Appended> check_header(const BatchHeader& h, Rules rules,
                                                     bool replicated) const;

  Clock& clock_;
  TopicConfig config_;
};

}  // namespace spool::broker
