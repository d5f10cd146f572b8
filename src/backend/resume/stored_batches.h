#pragma once
/// Answers two questions from the target's batches when a run with --resume starts. Was the
/// transaction of an interrupted run committed? Does the target still have what the checkpoint saw?
///
/// The job has written these batches to a directory. That may since have become part of a cluster,
/// so they are read through an interface that has an implementation for each backend.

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

/// Returns whether the transaction of the file's pending checkpoint, which must exist, was
/// committed. Its marker in any partition of `targets` decides, and it waits up to 30 seconds for
/// an open transaction to end. If there is no marker, --skip-doubtful means true and
/// --resend-doubtful false. Without either option it then fails with Errc::kConflict.
[[nodiscard]] Result<bool> was_committed(StoredBatches& log, ResumeFile& file,
                                         const std::vector<TopicInfo>& targets);
/// Makes the file's pending checkpoint its current one if was_committed(), and otherwise drops it.
/// It does nothing if there is none, and does not save the file.
[[nodiscard]] Result<void> resolve_commit_by_markers(StoredBatches& log, ResumeFile& file,
                                                     const std::vector<TopicInfo>& targets);

/// Compares a partition with the `end` that a checkpoint has for it, by reading the last batch
/// below that end and the witness. Returns the text of loss_verdict(), which is empty if nothing is
/// lost. Damage at one of those offsets counts as a loss, and not as an error.
[[nodiscard]] Result<std::string> evidence_of_loss(StoredBatches& log, const TopicInfo& topic,
                                                   PartitionId partition,
                                                   const StoredBatches::Bounds& bounds,
                                                   const TargetProgress::End& end,
                                                   const UnseenRestores& unseen = {});

}  // namespace spool
