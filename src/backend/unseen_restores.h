#pragma once
/// The restores of a topic that have happened since a resume file last looked.
///
/// A job notes each restore before it stores or reads anything after it. So a record of its
/// checkpoint at or beyond the end of an unseen restore was lost, unless it is still there.

#include "backend/resume_file.h"
#include "store/restores.h"

namespace spool {

/// What the target itself has kept of a job's progress: a directory in `spool.receipts`, and a
/// cluster in the state of the transactional id. It shows a restore that has left no note.
enum class Receipt : std::uint8_t { kCurrent, kEarlier, kNone };

/// The evidence of a loss if the record can no longer be compared, and Receipt::kEarlier.
inline constexpr const char* kEarlierReceipt = "was restored from a backup that is older than that";
/// The same with Receipt::kNone.
void warn_of_unchecked_record(const ResumeFile& file, const TopicPartition& at);

/// Whether the partition's folder_stamp() has changed since note_folder(). Then neither a receipt
/// nor the note of a restore rules out a loss: the folder may have been put back alone before.
[[nodiscard]] bool is_unchecked_folder(ResumeFile& file, const TopicPartition& at,
                                       std::int64_t stamp);
/// Once the partition was checked, or has got the job's first record.
void note_folder(ResumeFile& file, const TopicPartition& at, std::int64_t stamp);

class UnseenRestores {
 public:
  UnseenRestores() = default;
  UnseenRestores(ResumeFile& file, Restores all);

  [[nodiscard]] bool empty() const { return unseen_.empty(); }
  /// For a record that can no longer be compared: the evidence of its loss; empty if there is none.
  [[nodiscard]] std::string loss_of(PartitionId partition, Offset offset) const;
  /// Once every partition was checked.
  void note_seen(ResumeFile& file) const;

 private:
  Restores unseen_;
};

}  // namespace spool
