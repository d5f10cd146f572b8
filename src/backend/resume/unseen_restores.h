#pragma once
/// The restores of a topic that have happened since a resume file last looked.
///
/// A job notes each restore before it stores or reads anything after it. So a record of its
/// checkpoint at or beyond the end of an unseen restore was lost, unless it is still there.

#include "backend/resume/resume_file.h"
#include "store/restores.h"

namespace spool {

class UnseenRestores {
 public:
  UnseenRestores() = default;
  UnseenRestores(ResumeFile& file, Restores all);

  [[nodiscard]] bool empty() const { return unseen_.empty(); }
  /// The lowest at which one of them has left the partition.
  [[nodiscard]] std::optional<Offset> end_of(PartitionId partition) const;
  /// For a record that can no longer be compared: the evidence of its loss; empty if there is none.
  [[nodiscard]] std::string loss_of(PartitionId partition, Offset offset) const;
  /// Once every partition was checked.
  void note_seen(ResumeFile& file) const;

 private:
  Restores unseen_;
};

}  // namespace spool
