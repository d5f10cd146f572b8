#pragma once
/// Refuses a run or a move of a `--to` stage that would store results twice, or go on without its
/// earlier ones. The rules rest on the stage's commits, so they all pass for a group that Kafka's
/// own tools have reset. A refusal is Errc::kConflict.

#include "backend/stage_mark.h"
#include "endpoint/affected_stages.h"
#include "group/move_history.h"

namespace spool {

struct StageRun {
  const std::string& group;
  GroupRecord record;
  CommitNote note;  ///< This is what the run is going to commit.
  std::set<TopicPartition> partitions = {};
  bool has_start = false;      ///< Its options give a start.
  std::string selection = {};  ///< See StageMark::selection.
};
/// Returns the mark for the run's commits. Call it before the run creates any topic.
[[nodiscard]] Result<StageMark> check_stage_run(Backend& backend, Admin& admin, Consumer& consumer,
                                                const StageRun& run);
/// For a move of the group to `after`. `way_on` is the hint that makes it anyway.
[[nodiscard]] Result<void> check_stage_move(Admin& admin, const std::string& group,
                                            const GroupRecord& record, const OffsetsAfter& after,
                                            const std::string& way_on);
/// Says so if a target would get results twice, now that the offsets of `deleted` are gone.
void report_deleted_stage(Admin& admin, AffectedStages& stages, const std::string& group,
                          GroupRecord record, const OffsetsAfter& deleted);

/// Whether a topic has more than transaction markers. True if it cannot be read.
[[nodiscard]] bool topic_may_have_records(
    Admin& admin, const std::string& name,
    const std::optional<std::map<PartitionId, LogRange>>& within = std::nullopt);
/// Returns the mark of the topic's newest commit, with what all its commits have for patterns.
[[nodiscard]] StageMark newest_mark(const GroupRecord& group, const std::string& topic);
/// Returns the targets of the stage that reads `input`, with the topics that it has written in
/// place of each pattern.
[[nodiscard]] Result<std::set<std::string>> written_targets(Admin& admin, const GroupRecord& group,
                                                            const std::string& input);

}  // namespace spool
