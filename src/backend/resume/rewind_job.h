#pragma once
/// Implements --resend-doubtful for a target that has lost records: it moves the job's checkpoint
/// back, so that the next attempt sends them again. The checks at the start of a run call it.
///
/// A source whose records may be lost normally goes back to its first record. A partition of replay
/// goes back only to the first offset that may be lost, if the labels of the remaining batches
/// prove that the earlier records are there. A file of produce either keeps its position or starts
/// over, because the byte position of an earlier record is not known.
///
/// The moved checkpoint is saved before any record is sent again. If the run is then killed, the
/// next run does not need --resend-doubtful.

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
  /// What is left of each source. The key is the producer ID in the source's labels.
  std::map<std::int64_t, Remains> remains = {};
};

/// Moves the checkpoint in `file` back and saves it. It always returns an error, because the
/// current attempt must end. An error with Cause::kRewound means success, and makes the command
/// open the file again and continue. Any other error means that the save has failed.
[[nodiscard]] Result<void> rewind_job(ResumeFile& file, const TargetLoss& loss);

}  // namespace spool
