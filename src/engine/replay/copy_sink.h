#pragma once
/// Sends the records of a replay without a program to their targets. Each names its source and
/// offset, by which a rerun finds what an interrupted run has stored in a directory.

#include "engine/programs/records/record_shaper.h"
#include "engine/replay/replay_dead_letters.h"
#include "format/schema/copied_ids.h"

namespace spool {

/// For one thread. Borrows everything.
class CopySink final : public ReplaySink {
 public:
  /// `copied_ids` is null unless the target has another schema registry.
  CopySink(ReplayCheckpoints& checkpoints, ReplayDeadLetters& letters, ReplayTally& tally,
           schema::CopiedIds* copied_ids, const ReplayOptions& options, const EngineContext& common)
      : checkpoints_(checkpoints),
        file_(checkpoints.downstream().resume_file()),
        letters_(letters),
        tally_(tally),
        copied_ids_(copied_ids),
        account_(*common.account),
        shaper_(options.read.group.shape, nullptr, common.reporter) {
    if (options.origin_headers) origin_headers_.emplace();
  }

  Result<bool> pass_if_stored(ReplaySource& source) override;
  Result<bool> take(ReplaySource& source, const RecordView& shown) override;
  Result<void> reject(ReplaySource& source, const BadRecord& bad) override;

 private:
  [[nodiscard]] Result<void> check(const ReplaySource& source, const ProducerRecord& copy);
  [[nodiscard]] bool was_left_out(const ReplaySource& source);
  [[nodiscard]] Result<void> refuse(ReplaySource& source, const Error& why) {
    return reject(source, {RecordFault::kRefused, why});
  }
  [[nodiscard]] Result<bool> send(ReplaySource& source);

  ReplayCheckpoints& checkpoints_;
  ResumeFile* const file_;  ///< null without --resume
  ReplayDeadLetters& letters_;
  ReplayTally& tally_;
  schema::CopiedIds* const copied_ids_;
  RecordCounters& account_;
  RecordShaper shaper_;
  std::optional<OriginHeaders> origin_headers_;
  PartitionId partition_;  ///< of the target, for the current record
};

}  // namespace spool
