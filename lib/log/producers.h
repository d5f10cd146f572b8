#pragma once
/// What idempotent producers have written to a partition: of each the epoch and its last five
/// batches, so that a batch that comes again is not stored again, and a missing one is noticed.
/// Worked out from the log and its newest snapshot.

#include <cstdint>
#include <map>
#include <vector>

#include "base/result.h"
#include "log/place.h"
#include "log/segment.h"
#include "record/batch.h"

namespace spool {

/// Ids from here on are given by no broker: who copies records chooses one to mark them as his own,
/// with sequences that say where they came from, and so have gaps.
inline constexpr std::int64_t kMarkingIds = std::int64_t{1} << 62;

/// Its owner bounds it, with what ProducerReplay::expire() returns. Not thread-safe.
class Producers {
 public:
  /// Batches that a client may have in flight, and so may send again.
  static constexpr std::size_t kBatchesMax = 5;

  enum class Verdict {
    kAppend,      ///< the next one, or of nobody
    kDuplicate,   ///< stored already, at `stored`
    kOutOfOrder,  ///< one before it is missing
    kFenced,      ///< the producer has a newer epoch
  };
  struct Judged {
    Verdict verdict = Verdict::kAppend;
    BatchHeader stored{};  ///< as it stands in the log
  };

  /// Reads the log from its newest valid snapshot up to `upto`.
  [[nodiscard]] Result<void> load(const LogEnv& env, const PartitionPlace& place, Offset upto);

  [[nodiscard]] Judged judge(const BatchHeader& header) const;
  /// Whether the batch may repeat one that load() took from a snapshot, or an earlier one.
  [[nodiscard]] bool reaches_snapshot(const BatchHeader& header) const;
  /// The batch, control batches too, was appended where it says.
  void note(const BatchHeader& placed);
  void forget(std::int64_t producer_id) { producers_.erase(producer_id); }

  /// A sequence number counts to the greatest int32, and then from 0.
  [[nodiscard]] static std::int32_t sequence_after(std::int32_t sequence, std::int32_t count);

 private:
  struct Producer {
    std::int16_t epoch = -1;
    std::vector<BatchHeader> batches;  ///< the last of this epoch, ascending
  };

  std::map<std::int64_t, Producer> producers_;
};

}  // namespace spool
