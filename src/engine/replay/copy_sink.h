#pragma once
/// Sends the records of a replay that has a target and no program. ReplayLoop calls it. Each record
/// goes to the producer with its origin, by which a rerun with --resume recognizes what an
/// interrupted run has stored in a directory.
///
/// A record that is too large for the target, lacks a key that the target needs, or was refused by
/// a broker in an earlier attempt goes to ReplayDeadLetters. Without --dead-letter it is an error.

#include "engine/programs/records/record_shaper.h"
#include "engine/replay/replay_dead_letters.h"
#include "format/schema/copied_ids.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. The targets must be open. For each
/// record, skip_if_stored() must precede accept(), because it chooses the target's partition.
class CopySink final : public ReplaySink {
 public:
  /// `copied_ids` watches schema IDs, and is null unless the target has another schema registry.
  CopySink(ReplayCheckpoints& checkpoints, ReplayDeadLetters& dead_letters, ReplayTally& tally,
           schema::CopiedIds* copied_ids, const ReplayOptions& options, const EngineContext& engine)
      : checkpoints_(checkpoints),
        file_(checkpoints.downstream().resume_file()),
        dead_letters_(dead_letters),
        tally_(tally),
        copied_ids_(copied_ids),
        counters_(*engine.counters),
        shaper_(options.read.group.shape, nullptr, engine.reporter) {
    if (options.origin_headers) origin_headers_.emplace();
  }

  /// Also returns true for a record that an interrupted run left out before it stored later ones.
  /// Such a record cannot be stored in order any more, so it is refused unless --resend-doubtful is
  /// given.
  Result<bool> skip_if_stored(ReplaySource& source) override;
  Result<bool> accept(ReplaySource& source, const RecordView& decoded) override;
  Result<void> reject(ReplaySource& source, const BadRecord& bad) override;

 private:
  [[nodiscard]] Result<void> check(const ReplaySource& source, const ProducerRecord& copy);
  [[nodiscard]] bool was_left_out(const ReplaySource& source);
  [[nodiscard]] Result<void> refuse(ReplaySource& source, const Error& why) {
    return reject(source, {RecordFault::kRefused, why});
  }
  [[nodiscard]] Result<bool> send(ReplaySource& source);

  ReplayCheckpoints& checkpoints_;
  ResumeFile* const file_;  ///< It is null if the replay has no resume file.
  ReplayDeadLetters& dead_letters_;
  ReplayTally& tally_;
  schema::CopiedIds* const copied_ids_;
  RecordCounters& counters_;
  RecordShaper shaper_;
  std::optional<OriginHeaders> origin_headers_;  ///< It is set with --origin-headers.
  PartitionId partition_;  ///< This is the target's partition for the current record.
};

}  // namespace spool
