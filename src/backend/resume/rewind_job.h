#pragma once
/// Implements --resend-doubtful for a target that has lost records: it moves the job's checkpoint
/// back, so that the next attempt sends them again. The checks at the start of a run call it.
///
/// Each source whose records may be lost goes back to its first record. It goes back less far if
/// the target's remaining batches prove that the target has everything before a later position. A
/// file of produce either keeps its position or starts over, because the byte position of an
/// earlier record is not known.
///
/// The moved checkpoint is saved before any record is sent again, so a run that is killed
/// afterwards needs the option no more.

#include <map>
#include <string>

#include "backend/resume/resume_file.h"

namespace spool {

/// Describes what one target topic has lost.
struct TargetLoss {
  enum class Extent : std::uint8_t {
    kEnds,        ///< Some partitions have lost their last records.
    kPartitions,  ///< The topic also has fewer partitions than before.
    kTopic,       ///< The topic is missing, or has another ID.
  };
  /// What the topic still has of one source, counting only batches whose label names that source.
  struct Remains {
    /// For each target partition, the source offset after the last record that is left there.
    std::map<PartitionId, Offset> next;
    std::int64_t records = 0;  ///< The number of the source's records in all partitions.
  };
  std::string topic;
  Extent extent = Extent::kEnds;
  /// The current log end offset of each partition that has lost records.
  std::map<PartitionId, Offset> ends = {};
  /// The key is the source's InputProgress::Source::producer_id.
  std::map<std::int64_t, Remains> remains = {};
};

/// Moves the checkpoint back and saves it. It always returns an error, because the current attempt
/// must end. If the file was saved, the error has Cause::kRewound, which makes the command open the
/// file again and continue.
[[nodiscard]] Result<void> rewind_job(ResumeFile& file, const TargetLoss& loss);

}  // namespace spool
