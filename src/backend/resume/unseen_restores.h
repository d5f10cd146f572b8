#pragma once
/// Finds the restores of a topic from a backup that have happened since a job with --resume last
/// checked that topic. They reveal a loss even if the job's witness has expired or was compacted.
///
/// A job saves the ID of each restore before it stores or reads anything after that restore. A
/// restore whose ID is not saved is "unseen", and so happened after the checkpoint. For example, if
/// an unseen restore left a log end offset of 100, the job's records from offset 100 on count as
/// lost. Only a witness that still matches can disprove that.

#include "backend/resume/resume_file.h"
#include "store/restores.h"

namespace spool {

class UnseenRestores {
 public:
  UnseenRestores() = default;
  /// Keeps the restores that `file` has not saved. `all` is the topic's whole history of restores.
  UnseenRestores(ResumeFile& file, Restores all);

  [[nodiscard]] bool empty() const { return unseen_.empty(); }
  /// Returns the lowest log end offset that an unseen restore gave the partition, or nullopt if
  /// there is no such restore. A restore that does not list the partition left it at 0.
  [[nodiscard]] std::optional<Offset> end_of(PartitionId partition) const;
  /// Returns a text such as "was restored from a backup that ends at 100" if an unseen restore has
  /// lost the record at `offset`, or else an empty text. Use it for a record that can no longer be
  /// compared with its witness.
  [[nodiscard]] std::string loss_of(PartitionId partition, Offset offset) const;
  /// Makes the file remember these restores from its next save on. Call it once every partition has
  /// been checked.
  void remember_seen(ResumeFile& file) const;

 private:
  Restores unseen_;
};

}  // namespace spool
