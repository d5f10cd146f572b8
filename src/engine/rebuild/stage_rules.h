#pragma once
/// Refuses a run or a move of a `--to` stage that would store results twice, or go on without its
/// earlier ones. The rules rest on the stage's commits, so they all pass for a group that Kafka's
/// own tools have reset. A refusal is Errc::kConflict.

#include "base/reporter.h"
#include "engine/rebuild/stage_commits.h"
#include "group/move_history.h"

namespace spool {

class Consumer;

struct StageRun {
  const std::string& group;
  GroupRecord record;
  CommitNote note;  ///< This is what the run is going to commit.
  std::set<TopicPartition> partitions = {};
  /// These have just been looked up. Any other topic costs a request.
  std::map<std::string, TopicInfo> known_topics = {};
  bool has_start = false;      ///< Its options give a start.
  std::string selection = {};  ///< See StageMark::selection.
  GroupSearch other_groups = {};
  Reporter reporter = {};
};
/// Returns the mark for the run's commits. Call it before the run creates any topic.
[[nodiscard]] Result<StageMark> check_stage_run(Admin& admin, Consumer& consumer,
                                                const StageRun& run);
/// For a move of the group to `after`. `way_on` is the hint that makes it anyway.
[[nodiscard]] Result<void> check_stage_move(Admin& admin, const std::string& group,
                                            const GroupRecord& record, const OffsetsAfter& after,
                                            const std::string& way_on);
/// Says so if a target would get results twice, now that the offsets of `deleted` are gone.
void report_deleted_stage(Admin& admin, const GroupSearch& other_groups, const std::string& group,
                          GroupRecord record, const OffsetsAfter& deleted,
                          const Reporter& reporter);

}  // namespace spool
