#pragma once
/// Stops `consume -g` from committing in the group of another job, which would then miss the
/// records. The Subscription owns the guard. A plain print is a run without --to, an external
/// program or --ack-fd. These runs are refused with Errc::kConflict:
/// - A run without --to, if the group's newest commit in the topic was made with --to.
/// - A plain print, if that commit was made with an external program, or if another application has
///   live members in the group.
/// - A plain print with stderr on a terminal, if the offsets seem to be another application's. An
///   unattended job only gets MoveRecorder's warning, because a reset with Kafka's tools leaves the
///   same commit.

#include <set>
#include <string_view>

#include "backend/backend.h"
#include "backend/consumer.h"
#include "engine/options/job_options.h"

namespace spool {

/// Call before_join() first. Then call check() for each topic before subscribing to it, and again
/// for the first assignment, since a coordinator may not have answered before.
class GroupGuard {
 public:
  /// Returns whether the run needs a guard: it has a group, and none of --to, --commit never and an
  /// explicit --commit written.
  [[nodiscard]] static bool applies_to(const JobOptions& options);
  /// Borrows its arguments. `is_attended` says that stderr is a terminal.
  GroupGuard(Backend& backend, Consumer& consumer, const JobOptions& options, bool is_attended)
      : backend_(backend), consumer_(consumer), options_(options), is_attended_(is_attended) {}

  /// Refuses a plain print beside another application's members, and fetches the group's offsets
  /// for check().
  [[nodiscard]] Result<void> before_join();
  /// Remembers the offsets that Consumer::committed() has just returned, and their metadata.
  void update(const PartitionOffsets& offsets);
  /// Fails if the commits in the topics of these partitions are another job's.
  [[nodiscard]] Result<void> check(const std::set<TopicPartition>& partitions);

 private:
  [[nodiscard]] bool is_plain_print() const {
    return !options_.has_command() && !options_.ack_fd && !options_.has_store();
  }
  [[nodiscard]] Result<bool> has_foreign_offsets(const std::set<TopicPartition>& partitions);
  [[nodiscard]] Error refusal(std::string_view why) const;

  Backend& backend_;
  Consumer& consumer_;
  const JobOptions& options_;
  const bool is_attended_;
  GroupRecord group_;
};

}  // namespace spool
