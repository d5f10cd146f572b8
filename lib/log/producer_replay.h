#pragma once
/// The state of producers, worked out from the log itself: what a `.snapshot` holds, and which
/// transactions were aborted.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "log/place.h"
#include "log/segment.h"
#include "record/batch.h"

namespace spool {

/// The newest batch of one producer, as a snapshot has it: 46 bytes.
struct ProducerEntry {
  std::int16_t epoch = -1;
  std::int32_t last_sequence = -1;
  Offset last_offset{-1};
  std::int32_t offset_delta = 0;
  TimestampMs timestamp = kNoTimestamp;
  std::int32_t coordinator_epoch = -1;
  Offset first_offset{-1};  ///< of its open transaction; -1: none
};

/// How long a partition keeps the state of a producer that has no open transaction.
struct ProducerExpiry {
  /// Kafka's producer.id.expiration.ms.
  static constexpr std::int64_t kDefaultMs = std::int64_t{24} * 3600 * 1000;
  static constexpr std::size_t kIdempotentMax = 10'000;

  /// Since the timestamp of its last batch; -1: for ever.
  std::int64_t idempotent_ms = kDefaultMs;
  /// Since its last marker. It can write again only if its coordinator verifies the epoch.
  std::int64_t transactional_ms = kDefaultMs;
  /// The latest producers of each kind stay, because new records can have old timestamps.
  std::size_t latest_kept = 100;
  /// Each run of a command is an idempotent producer that never returns.
  std::size_t idempotent_max = kIdempotentMax;
  /// The IDs from kMarkingIds on do not age, because `--resume` continues from their last batch.
  bool keeps_resumable = false;
};

/// Of an entry of a `.txnindex` file.
inline constexpr std::size_t kAbortedBytes = 34;

/// An aborted transaction, as `.txnindex` has it.
struct AbortedEntry {
  std::int64_t producer_id = -1;
  Offset first;
  Offset last;         ///< of the marker
  Offset last_stable;  ///< behind it
};

/// Not thread-safe.
class ProducerReplay {
 public:
  /// The next batch in offset order; gives the transaction that it aborts, if it does.
  [[nodiscard]] std::optional<AbortedEntry> note(const BatchView& batch);
  /// Begins with what a snapshot's bytes say. Errc::kCorrupt.
  [[nodiscard]] Result<void> load(std::string_view snapshot, const std::string& path);
  /// The bytes of a snapshot of what was noted.
  [[nodiscard]] std::string snapshot() const;
  [[nodiscard]] const std::map<std::int64_t, ProducerEntry>& producers() const {
    return producers_;
  }
  /// Removes the expired producers, and returns their IDs. Takes linear time.
  std::vector<std::int64_t> expire(const ProducerExpiry& expiry, TimestampMs now);

 private:
  std::map<std::int64_t, ProducerEntry> producers_;
  std::set<Offset> open_;  ///< the first offsets of the open transactions
};

/// The replay of a partition up to `upto`, from the newest valid snapshot below it, else from the
/// start. Damage in the log is passed over. Nothing below `stable` is read, for a caller that wants
/// only the open transactions.
[[nodiscard]] Result<ProducerReplay> replay_producers(const LogEnv& env,
                                                      const PartitionPlace& place,
                                                      const PartitionFiles& files, Offset upto,
                                                      Offset stable = Offset(0));

[[nodiscard]] std::string encode_aborted(const std::vector<AbortedEntry>& entries);
/// Errc::kCorrupt.
[[nodiscard]] Result<std::vector<AbortedEntry>> decode_aborted(std::string_view text,
                                                               const std::string& path);

}  // namespace spool
