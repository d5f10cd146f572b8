#pragma once
/// With --dead-letter, finds a record that takes down spool together with its command, as the
/// out-of-memory killer does.
///
/// Before the first run in a partition, its offset is committed with the metadata
/// `spool.crashes=-1`. Any progress, a handover and a clean exit clear that. One kill says nothing
/// about the records, so a consumer that finds it only raises it to 0. A consumer that finds more
/// is cautious for a while: it makes one small run at a time, each after such a commit, and counts
/// there how often the record at the offset has been started alone.

#include <cstdint>
#include <map>
#include <set>

#include "engine/programs/outcome.h"
#include "engine/programs/runner.h"

namespace spool {

class PoisonPillDetector {
 public:
  static constexpr std::int64_t kCrashesMax = 5;

  explicit PoisonPillDetector(RunnerContext& context) : context_(context) {}

  /// Before the partition's records are run. False: not now, because the group is rebalancing.
  [[nodiscard]] Result<bool> enter(int id, const TopicPartition& at);
  /// Whether runs must be alone, with nothing uncommitted, and go through begin().
  [[nodiscard]] bool cautious() const;
  /// Whether the partition is one that a crash was found in.
  [[nodiscard]] bool suspects(int id) const;
  /// The most records that such a run may have.
  [[nodiscard]] std::int64_t limit(int id) const { return lanes_.at(id).limit; }

  enum class Verdict : std::uint8_t { kRun, kNotNow, kDeadLetter };
  /// `held`: an earlier record's dead letter is held back, so that no mark may pass it.
  [[nodiscard]] Result<Verdict> begin(int id, Offset first, std::int64_t records, bool held);
  /// The run that begin() allowed has ended, and spool is alive.
  void survived(int id, std::int64_t records);
  /// For the dead letter after Verdict::kDeadLetter.
  [[nodiscard]] static Failure crash();
  /// Before a partition is handed over: unless it has made progress, puts its metadata back.
  void leave(int id);
  /// Clears the metadata of partitions that made no progress.
  void finish();

 private:
  struct Lane {
    Offset marked{-1};
    std::int64_t crashes = 0;       ///< of the record at `marked`
    std::int64_t cautious_for = 0;  ///< records
    std::int64_t cautious_until_ms = 0;
    std::int64_t limit = 1;
    std::string found = {};  ///< the mark that enter() has met
    TopicPartition at = {};
  };
  [[nodiscard]] Result<bool> mark(int id, Offset offset, const std::string& metadata);

  RunnerContext& context_;
  std::map<int, Lane> lanes_;  ///< by assignment
  std::set<int> suspects_;
  /// What enter() has committed, because an outage can end an assignment without leave().
  std::map<TopicPartition, std::int64_t> own_marks_;
};

}  // namespace spool
