#pragma once
/// What --resend-doubtful does about a target that has lost records: it moves the checkpoint back.
///
/// A source stays ahead of its first record only with proof that the target has what precedes its
/// position. The moved checkpoint is saved before any record is sent again, so a killed run needs
/// the option no more.

#include <map>
#include <string>

#include "backend/resume/resume_file.h"

namespace spool {

struct TargetLoss {
  enum class Extent : std::uint8_t {
    kEnds,        ///< of partitions
    kPartitions,  ///< the topic also has fewer than before
    kTopic,       ///< it is missing, or has another ID
  };
  /// What the topic still has of one source, as far as marked batches show it.
  struct Remains {
    std::map<PartitionId, Offset> next;  ///< after the source's last record in each partition
    std::int64_t records = 0;
  };
  std::string topic;
  Extent extent = Extent::kEnds;
  std::map<PartitionId, Offset> ends = {};       ///< the present ones, where records are lost
  std::map<std::int64_t, Remains> remains = {};  ///< by InputProgress::Source::producer_id
};

/// Always returns an error, which has Cause::kRewound if the file was saved.
[[nodiscard]] Result<void> rewind_job(ResumeFile& file, const TargetLoss& loss);

}  // namespace spool
