#pragma once
/// What `topics alter` deletes at once, and what its new configs will delete later.

#include <string>
#include <vector>

#include "backend/deletion/record_counter.h"
#include "topics/topics_plan.h"

namespace spool {

/// The plan for one topic. It is made before the change, while the records can still be counted.
class RetentionChange {
 public:
  RetentionChange(TopicsCall& call, RecordCounter& counter, TopicInfo topic)
      : call_(call), counter_(counter), stored_(std::move(topic)) {}

  /// Whether the change names cleanup.policy or a retention limit.
  [[nodiscard]] static bool affects_retention(const TopicChange& change);
  /// Fails only if cancelled: a log that cannot be read must not keep a limit from being lifted.
  [[nodiscard]] Result<void> plan(const TopicChange& change);
  /// For after the change was made or validated.
  void report() const;
  /// For after it failed, which it may do with records already deleted.
  void report_deleted() const;
  /// The JSON fields `records`, `bytes` and `records_later`.
  [[nodiscard]] std::vector<Cell> cells() const;

 private:
  struct Immediate {
    PartitionId partition;
    TrimResult range;
    RecordCount records;
    std::int64_t log_bytes = 0;  ///< of the partition before the change
  };

  [[nodiscard]] Result<void> make_plan(const TopicChange& change);
  void compare_limits();
  [[nodiscard]] Result<void> plan_in_directory(PartitionId partition);
  [[nodiscard]] Result<void> plan_in_cluster();
  void explain_when(const TopicChange& change);

  TopicsCall& call_;
  RecordCounter& counter_;
  TopicInfo stored_;  ///< as it is before the change
  // With the broker's defaults, if there is a broker.
  TopicInfo before_;
  TopicInfo after_;
  bool shortens_age_ = false;
  bool shortens_size_ = false;
  bool starts_compacting_ = false;
  bool applies_size_ = false;
  bool complete_ = false;
  std::vector<Diagnostic> changes_;
  std::vector<Immediate> immediate_;
  std::vector<Diagnostic> outlook_;
  RecordCount later_;
};

}  // namespace spool
