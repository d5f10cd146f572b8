#pragma once
/// What `topics alter` deletes at once, what its new configs will delete later, and so whether it
/// needs a confirmation.

#include <map>
#include <string>
#include <vector>

#include "backend/deletion/config_effects.h"
#include "topics/plan_sources.h"
#include "topics/topics_plan.h"

namespace spool {

/// The plan for one topic. It is made before the change, while the records can still be counted.
class RetentionChange {
 public:
  RetentionChange(TopicsCall& call, PlanSources& sources, TopicInfo topic)
      : call_(call), sources_(sources), stored_(std::move(topic)) {}

  struct Loss {
    RecordCount records;  ///< that the change itself deletes
    std::optional<std::int64_t> bytes = 0;
    RecordCount later;

    [[nodiscard]] bool is_none() const {
      return records.exact && later.exact && records.value + later.value == 0;
    }
    /// The JSON fields `records`, `bytes` and `records_later`.
    void append_to(std::vector<Cell>& row) const;
  };

  /// Fails only if cancelled: a log that cannot be read must not keep a limit from being lifted.
  [[nodiscard]] Result<void> plan(const TopicChange& change);
  /// What the user has to confirm, such as "deleting 7 records of topic 't'"; empty if nothing.
  [[nodiscard]] std::string harm() const;
  /// Says which limits the change tightens, for before a confirmation.
  void report_changes();
  /// For after the change was made or validated.
  void report();
  /// For after it failed, which it may do with records already deleted.
  void report_deleted() const;
  [[nodiscard]] const std::map<PartitionId, Loss>& losses() const { return losses_; }
  [[nodiscard]] Loss total() const;
  [[nodiscard]] const TopicInfo& topic() const { return stored_; }

 private:
  struct Immediate {
    PartitionId partition;
    TrimResult range;
    RecordCount records;
    std::int64_t log_bytes = 0;  ///< of the partition before the change
  };

  /// What a cluster is asked once for all partitions.
  struct ClusterFacts {
    Result<std::map<TopicPartition, Offset>> unexpired;
    std::map<TopicPartition, std::int64_t> sizes;
  };
  using Log = PlanSources::Partition;

  [[nodiscard]] Result<void> load_configs(const TopicChange& change);
  void describe_effects();
  void note_moved_keys();
  [[nodiscard]] Result<void> plan_partitions();
  [[nodiscard]] Result<void> plan_in_directory(PartitionId partition, const Log& log);
  [[nodiscard]] ClusterFacts ask_cluster(const PerPartition<Log>& logs);
  [[nodiscard]] Result<void> plan_in_cluster(PartitionId partition, const Log& log,
                                             const ClusterFacts& facts);
  [[nodiscard]] Result<Offset> cluster_start_by_size(PartitionId partition, const Log& log,
                                                     const ClusterFacts& facts);
  [[nodiscard]] Result<void> add_immediate(PartitionId partition, const Log& log,
                                           const TrimResult& range);
  [[nodiscard]] Result<void> add_expiry(PartitionId partition, const Log& log, LogRange range,
                                        const std::string& detail);
  void add_compaction(PartitionId partition, const Compacted& compacted);
  void explain_when(const TopicChange& change);

  TopicsCall& call_;
  PlanSources& sources_;
  TopicInfo stored_;  ///< as it is before the change
  // With the broker's defaults, if there is a broker.
  TopicInfo before_;
  TopicInfo after_;
  ConfigEffects effects_;
  std::vector<Diagnostic> changes_;
  std::vector<Immediate> immediate_;
  std::vector<Diagnostic> outlook_;
  std::map<PartitionId, Loss> losses_;
  bool expires_ = false;   ///< some records are left to retention
  bool compacts_ = false;  ///< or to compaction
  /// Keys of a compacted topic move to new partitions, where their tombstones miss the old records.
  bool revives_keys_ = false;
  bool only_lifts_limits_ = false;  ///< so that it deletes nothing, whatever the other configs are
};

}  // namespace spool
