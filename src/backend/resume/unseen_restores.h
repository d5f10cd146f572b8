#pragma once
/// Finds the restores of a topic from a backup that have happened since a job with --resume last
/// checked that topic. They reveal a loss even if the job's witness has expired or was compacted.
///
/// A job remembers each restore before it stores or reads anything after it. So if its checkpoint
/// has a record at or beyond the end of an unseen restore, that record was lost, unless a
/// comparison shows that it is still there.

#include "backend/resume/resume_file.h"
#include "store/restores.h"

namespace spool {

class UnseenRestores {
 public:
  UnseenRestores() = default;
  /// Keeps those of a topic's restores that `file` does not remember.
  UnseenRestores(ResumeFile& file, Restores all);

  [[nodiscard]] bool empty() const { return unseen_.empty(); }
  /// Returns the lowest log end offset that an unseen restore gave the partition, or nullopt if
  /// there is no such restore. A restore that does not list the partition left it at 0.
  [[nodiscard]] std::optional<Offset> end_of(PartitionId partition) const;
  /// Returns the evidence that a restore has lost the record at `offset`, or an empty text. Use it
  /// for a record that can no longer be compared with its witness.
  [[nodiscard]] std::string loss_of(PartitionId partition, Offset offset) const;
  /// Makes the file remember these restores from its next save on. Call it once every partition has
  /// been checked.
  void remember_seen(ResumeFile& file) const;

 private:
  Restores unseen_;
};

}  // namespace spool
