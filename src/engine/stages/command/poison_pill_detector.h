#pragma once
/// With --dead-letter, finds a poison pill: a record whose command gets spool itself killed, for
/// example by the out-of-memory killer. Without this, a restarted spool would die at the same
/// record for ever. ExecRunner and StreamRunner consult the detector before they start commands.
///
/// A crash count is kept as `spool.crashes=N` in the metadata of the partition's committed offset.
/// Any ordinary commit clears it. So a count that is still there shows that spool was killed. When
/// a partition is assigned, spool reads the count:
/// - No count: spool commits -1 before the first run, so that a kill leaves a trace.
/// - -1: spool was killed once, which says nothing about the records. spool commits 0.
/// - 0 or more: the partition is a suspect, so spool makes one small run at a time. Before it runs
///   a record alone, it commits the count plus one. The count starts over for each record.
///
/// A record that has been started alone kCrashesMax times is dead-lettered without another run.

#include <cstdint>
#include <map>
#include <set>

#include "engine/child_processes/outcome.h"
#include "engine/stages/core/runner.h"

namespace spool {

/// For each assigned partition, the runner calls enter(), then begin() before and survived() after
/// each run, and at last leave() or finish(). A run is one execution of the user's command, and
/// `id` identifies the partition's assignment. Without --dead-letter, no partition is a suspect,
/// and nothing is committed. The class is for the runner's thread.
class PoisonPillDetector {
 public:
  static constexpr std::int64_t kCrashesMax = 5;

  explicit PoisonPillDetector(RunnerContext& context) : context_(context) {}

  /// Reads and updates the partition's count, before any of its records is run. Returns false if it
  /// must be called again later, as during a rebalance. After a success, further calls do nothing.
  [[nodiscard]] Result<bool> enter(int id, const TopicPartition& at);
  /// Returns whether a suspect partition has work left. The runner must then make one run at a
  /// time, and commit all earlier results before each.
  [[nodiscard]] bool cautious() const;
  /// Returns whether the partition is a suspect. The suspicion lasts at least 3 seconds, and until
  /// as many records have run as can be in progress at once: 40 with --batch 10 -j 4.
  [[nodiscard]] bool suspects(int id) const;
  /// Returns the most records that a run of a suspect partition may have. The limit starts at 1,
  /// and grows to twice the largest run that spool has survived.
  [[nodiscard]] std::int64_t limit(int id) const { return partitions_.at(id).limit; }

  /// The answer of begin():
  /// - kRun: start the run.
  /// - kNotNow: the count could not be committed, so call begin() again later.
  /// - kDeadLetter: the record is a poison pill, so dead-letter it without a run.
  enum class Verdict : std::uint8_t { kRun, kNotNow, kDeadLetter };
  /// Decides whether a run of `records` records, from `first` on, may start. For a suspect
  /// partition, it commits the crash count first. Set `held` if an earlier record's dead letter is
  /// not stored yet. The run then starts without that commit, which would skip the earlier record.
  [[nodiscard]] Result<Verdict> begin(int id, Offset first, std::int64_t records, bool held);
  /// Notes that a run has ended, with any status, and that spool is still alive.
  void survived(int id, std::int64_t records);
  /// Returns the reason for the dead letter after Verdict::kDeadLetter.
  [[nodiscard]] static Failure crash();
  /// Forgets a partition that goes to another member. If its offset has not advanced, restores the
  /// crash count that enter() found.
  void leave(int id);
  /// Clears the count of the partitions that made no progress, when spool exits by itself. Errors
  /// are ignored.
  void finish();

 private:
  struct Partition {
    Offset offset{-1};              ///< The count was last committed with this offset.
    std::int64_t crashes = 0;       ///< The record at `offset` has killed spool so often.
    std::int64_t cautious_for = 0;  ///< So many more records must be survived.
    std::int64_t cautious_until_ms = 0;
    std::int64_t limit = 1;
    /// This is the count that enter() found, as metadata. It is cleared once a later record runs.
    std::string original_metadata = {};
    TopicPartition at = {};
  };
  [[nodiscard]] Result<bool> commit_metadata(int id, Offset offset, const std::string& metadata);

  RunnerContext& context_;
  std::map<int, Partition> partitions_;  ///< The key is the ID of the assignment.
  std::set<int> suspects_;
  /// These are the counts that enter() has committed. An outage can end an assignment without
  /// leave(), and the next enter() must not mistake its own count for a kill.
  std::map<TopicPartition, std::int64_t> own_counts_;
};

}  // namespace spool
