#pragma once
/// Notices that a partition was restored under a run with a resume file. That must happen before
/// the next append, whose witness would replace the one that proves the loss.
///
/// A look costs one stat() of the partition's folder, and the log is read only if that has changed.
/// A cluster node must be restarted for a restore, so there the look is at its socket.
/// A loss is Errc::kProducerLost: the command starts over, and compares its file with the target.

#include <array>
#include <map>

#include "backend/resume/uncheckpointed_tail.h"

namespace spool {

/// For one thread. Borrows everything.
class RestoreWatch {
 public:
  RestoreWatch(Store& store, ResumeFile& file, const UncheckpointedTail& tail)
      : store_(store), file_(file), tail_(tail) {}

  /// Just before UncheckpointedTail::add_target().
  void add(const TopicInfo& topic);
  [[nodiscard]] Result<void> check(const TopicPartition& at);
  /// For records that were appended at `base`, and that the tail has yet to note.
  [[nodiscard]] Result<void> check_appended(const TopicPartition& at, Offset base);
  [[nodiscard]] Result<void> check_all();
  /// check_all() once a second, but for folders that a restore may still be writing.
  [[nodiscard]] Result<void> poll();

 private:
  /// The inode and its change time, which unlike the modification time no copy preserves.
  using Stamp = std::array<std::int64_t, 3>;
  struct Watched {
    std::string path;
    Stamp checked;
    Stamp polled;
  };
  [[nodiscard]] static Stamp stamp_of(const std::string& path);
  [[nodiscard]] bool has_unseen_restore(const std::string& topic);

  Store& store_;
  ResumeFile& file_;
  const UncheckpointedTail& tail_;
  std::map<std::string, TopicInfo> topics_;
  std::map<TopicPartition, Watched> watched_;
  std::map<std::string, Stamp> restores_read_;  ///< by topic: the directory at that time
  bool on_node_ = false;
  std::int64_t next_poll_ms_ = 0;
};

}  // namespace spool
