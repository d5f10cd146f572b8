#pragma once
/// The batches of a resume file's target, so that one code finds what a run has stored in a
/// directory, whether the topic is still there or has become that of a cluster.

#include <functional>
#include <optional>

#include "backend/resume/resume_file.h"
#include "backend/resume/unseen_restores.h"
#include "record/batch.h"

namespace spool {

/// The value of a Witness whose record was gone when its job moved to a cluster.
inline constexpr std::uint64_t kUnknownRecord = 1;

/// For one thread.
class StoredBatches {
 public:
  virtual ~StoredBatches() = default;

  struct Bounds {
    Offset start;
    Offset end;
    bool dense = false;  ///< every offset in between is known to be in a batch
  };
  [[nodiscard]] virtual Result<Bounds> bounds(const TopicInfo& topic, PartitionId partition) = 0;
  /// Returns false to stop.
  using Visit = std::function<Result<bool>(const BatchView&)>;
  /// Visits the batch that has `from` and all later ones, with markers and aborted batches.
  [[nodiscard]] virtual Result<void> read(const TopicInfo& topic, PartitionId partition,
                                          Offset from, const Visit& visit) = 0;
  [[nodiscard]] virtual Result<Restores> restores(const std::string& topic) = 0;
  /// Ends the transactions of commands that have died, unless a broker does that.
  [[nodiscard]] virtual Result<void> end_abandoned() { return {}; }
};

/// Whether the transaction of the file's pending checkpoint was committed, by the markers in the
/// `targets`, or else by the user's answer.
[[nodiscard]] Result<bool> was_committed(StoredBatches& log, ResumeFile& file,
                                         const std::vector<TopicInfo>& targets);
/// Makes a pending checkpoint, if there is one, the file's own or drops it. Saves nothing.
[[nodiscard]] Result<void> settle_by_markers(StoredBatches& log, ResumeFile& file,
                                             const std::vector<TopicInfo>& targets);

/// The evidence that a partition has lost what a checkpoint saw; empty if there is none.
[[nodiscard]] Result<std::string> evidence_of_loss(StoredBatches& log, const TopicInfo& topic,
                                                   PartitionId partition,
                                                   const StoredBatches::Bounds& bounds,
                                                   const TargetProgress::End& end,
                                                   const UnseenRestores& unseen = {});

}  // namespace spool
