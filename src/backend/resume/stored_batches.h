#pragma once
/// Answers two questions from the target's batches when a run with --resume starts. Was the
/// transaction of an interrupted run committed? Does the target still have what the checkpoint saw?
///
/// The job wrote these batches to a log directory, which may since have become part of a cluster.
/// So they are read through the interface StoredBatches, which each backend implements.

#include <functional>
#include <optional>

#include "backend/resume/resume_file.h"
#include "backend/resume/unseen_restores.h"
#include "record/batch.h"

namespace spool {

/// The value of a Witness whose record was gone when its job moved to a cluster.
inline constexpr std::uint64_t kUnknownRecord = 1;

/// Reads the raw batches of a job's target topics. It is for one thread.
class StoredBatches {
 public:
  virtual ~StoredBatches() = default;

  struct Bounds {
    Offset start;        ///< The log start offset.
    Offset end;          ///< The log end offset.
    bool dense = false;  ///< Every offset in between is known to be in a batch.
  };
  [[nodiscard]] virtual Result<Bounds> bounds(const TopicInfo& topic, PartitionId partition) = 0;
  /// Receives a batch, and returns false to stop the reading.
  using Visit = std::function<Result<bool>(const BatchView&)>;
  /// Visits the batch that has `from` and all later ones, including markers and aborted batches.
  [[nodiscard]] virtual Result<void> read(const TopicInfo& topic, PartitionId partition,
                                          Offset from, const Visit& visit) = 0;
  /// Returns the topic's history of restores from backups.
  [[nodiscard]] virtual Result<Restores> restores(const std::string& topic) = 0;
  /// Ends the transactions of commands that have died. It does nothing where a broker does that.
  [[nodiscard]] virtual Result<void> end_abandoned() { return {}; }
};

/// Returns whether the transaction of the file's pending checkpoint was committed. There must be a
/// pending checkpoint. The transaction's marker in any partition of `targets` decides, and the call
/// waits up to 30 seconds for an open transaction to end. If there is no marker, it returns true
/// with --skip-doubtful and false with --resend-doubtful, or else fails with Errc::kConflict.
[[nodiscard]] Result<bool> was_committed(StoredBatches& log, ResumeFile& file,
                                         const std::vector<TopicInfo>& targets);
/// Settles the file's pending checkpoint, if it has one. The checkpoint becomes the current one if
/// was_committed(), and is dropped otherwise. The file is not saved.
[[nodiscard]] Result<void> resolve_commit_by_markers(StoredBatches& log, ResumeFile& file,
                                                     const std::vector<TopicInfo>& targets);

/// Checks whether a partition has lost records since a checkpoint saved its `end`. Returns a text
/// that describes the loss, such as "offset 41 is gone", or else an empty text. It reads the last
/// batch below `end` and the witness's record. Damage at either counts as a loss, not as an error.
[[nodiscard]] Result<std::string> evidence_of_loss(StoredBatches& log, const TopicInfo& topic,
                                                   PartitionId partition,
                                                   const StoredBatches::Bounds& bounds,
                                                   const TargetProgress::End& end,
                                                   const UnseenRestores& unseen = {});

}  // namespace spool
