#pragma once
/// Sends the records of a replay to the target topics, when there is no program. ReplayLoop calls
/// it. Each record goes to the producer with its origin. A rerun with --resume uses the origins to
/// recognize the records that an interrupted run has stored in a directory.
///
/// A record becomes a dead letter, or without --dead-letter an error, if:
/// - it is too large for the target;
/// - it lacks a key that the target needs; or
/// - a broker refused it in an earlier attempt.

#include "engine/replay/replay_dead_letters.h"
#include "engine/shaping/record_shaper.h"
#include "format/schema/copied_ids.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. The targets must be open. For each
/// record, skip_if_stored() must precede accept(), because it chooses the target's partition.
class CopySink final : public ReplaySink {
 public:
  /// `copied_ids` finds a schema ID that means something else in the target's schema registry.
  /// It is null unless the two sides have different registries.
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

  /// Returns false if the source's current record is still to be sent with accept(). Returns true
  /// if an interrupted run has stored this record, or a later one, in the target's partition.
  ///
  /// That run may have left this record out as bad. Even if the record is acceptable now, it can no
  /// longer be stored in order. It then goes to reject(), unless --resend-doubtful is given.
  Result<bool> skip_if_stored(ReplaySource& source) override;
  /// Sends the current record with its original bytes. `decoded`, the record after schema decoding,
  /// is ignored. Returns true or an error.
  Result<bool> accept(ReplaySource& source, const RecordView& decoded) override;
  /// Makes the current record a dead letter, or fails if the options do not allow that.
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
