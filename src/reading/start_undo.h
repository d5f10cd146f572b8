#pragma once
/// Records an undo point when `consume -g` moves the group to a start that the options give.

#include <memory>
#include <mutex>
#include <string>

#include "backend/backend.h"
#include "backend/consumer.h"
#include "backend/undo_point.h"
#include "base/reporter.h"

namespace spool {

class StartUndo {
 public:
  StartUndo(Backend& backend, std::string group, Reporter reporter)
      : backend_(backend), group_(std::move(group)), reporter_(std::move(reporter)) {}

  /// Call before `starts` can be committed. Only warns if the point cannot be written.
  [[nodiscard]] Result<void> record(const OffsetsBefore& before, const PartitionOffsets& starts);
  /// Whether the group's last reset can have moved it back to this offset, or have created it.
  [[nodiscard]] bool was_reset_to(const TopicPartition& at, Offset offset);
  /// Any thread.
  void committed(const PartitionOffsets& offsets);
  /// Call after the last commit. A group that ends where it began keeps its earlier undo point.
  void finish();

 private:
  Backend& backend_;
  const std::string group_;
  const Reporter reporter_;
  std::unique_ptr<Admin> admin_;
  std::optional<UndoPoint> point_;
  OffsetsBefore before_;
  std::mutex mutex_;  ///< guards committed_
  PartitionOffsets committed_;
};

/// The command that gives the group these offsets again, and none where it had none.
[[nodiscard]] std::string reset_back_hint(const std::string& group, const OffsetsBefore& before);
/// For a change that goes ahead without an undo point: gives the command that reverses it.
void report_unrecorded_undo(const Reporter& reporter, Level level, const std::string& group,
                            const OffsetsBefore& before, const Error& error);

}  // namespace spool
