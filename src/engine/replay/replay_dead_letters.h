#pragma once
/// Stores the records that `replay --dead-letter` cannot copy. The sinks call add(), and
/// ReplayCheckpoints has the dead letters stored as the first step of each checkpoint.
///
/// The dead-letter topic is in the source's directory or cluster, and the checkpoint belongs to the
/// target, so no transaction can cover both. A dead letter is therefore held in memory, and stored
/// just before the checkpoint that moves past its record. If the process is killed between those
/// two steps, the next run repeats the dead letter and warns of that.

#include <memory>
#include <vector>

#include "engine/replay/replay_checkpoints.h"
#include "engine/stages/core/record_copy.h"
#include "engine/stages/failures/dead_letter.h"
#include "runtime/engine_context.h"

namespace spool {

inline constexpr const char* kRefusalHint = "--dead-letter TOPIC sets such records aside";

/// This class is for one thread, and borrows its arguments. Call open() before the first
/// checkpoint.
class ReplayDeadLetters {
 public:
  ReplayDeadLetters(ReplayCheckpoints& checkpoints, ReplayTally& tally, Restarts& restarts,
                    const JobOptions& options, RecordCounters& counters)
      : checkpoints_(checkpoints),
        file_(checkpoints.downstream().resume_file()),
        stored_(tally.stored_dead_letters),
        restarts_(restarts),
        options_(options),
        counters_(counters) {}

  /// Opens or creates the dead-letter topic in the directory or cluster of `from`. From then on,
  /// each checkpoint stores the held dead letters first. Without --dead-letter it opens nothing.
  [[nodiscard]] Result<void> open(const SourceTopics& from, const EngineContext& engine);
  /// This and topic() return null without --dead-letter.
  [[nodiscard]] Producer* producer() const { return producer_.get(); }
  [[nodiscard]] TopicProducer* topic() const { return topic_; }

  /// Returns the error with which a broker refused the source's current record in an earlier
  /// attempt, or null.
  [[nodiscard]] const Error* refusal_of(const ReplaySource& source) const {
    if (restarts_.refusals.empty()) return nullptr;
    const auto found = restarts_.refusals.find({source.number, source.record().offset});
    return found == restarts_.refusals.end() ? nullptr : &found->second;
  }
  /// Holds the source's current record as a dead letter, unless an earlier attempt has stored that
  /// dead letter. `bad` says what is wrong with the record. If the options allow no dead letter for
  /// that kind of fault, add() fails with the record's error.
  ///
  /// Saves a checkpoint at once if a broker refused the record, or if 4 MiB are held.
  [[nodiscard]] Result<void> add(ReplaySource& source, const BadRecord& bad);
  /// Call this once the user's program has started. Its start counts the dead letters among an
  /// interrupted run's sealed results, which that run has stored and open() has already seen.
  void on_program_started();
  /// Returns whether storing dead letters has failed, after which every checkpoint fails.
  [[nodiscard]] bool failed() const { return !status_; }

 private:
  struct Held {
    const ReplaySource* source = nullptr;
    ReplayTally::RecordId id;
    PartitionId partition;
    RecordCopy dead_letter;
  };
  [[nodiscard]] Result<void> hold(const ReplaySource& source, const BadRecord& bad);
  [[nodiscard]] Result<void> send_held();
  [[nodiscard]] Result<void> store_held();
  [[nodiscard]] bool has_uncounted() const;
  void remember_end();

  ReplayCheckpoints& checkpoints_;
  ResumeFile* const file_;  ///< It is set if there is a topic, except in a dry run.
  /// This refers to ReplayTally::stored_dead_letters.
  std::set<ReplayTally::RecordId>& stored_;
  Restarts& restarts_;
  const JobOptions& options_;
  RecordCounters& counters_;
  std::unique_ptr<Producer> producer_;
  TopicProducer* topic_ = nullptr;
  DeadLetters builder_{counters_};
  std::vector<Held> held_;
  std::size_t held_bytes_ = 0;
  Result<void> status_;  ///< This keeps the error of storing.
  /// This is a lower bound of the sum of the dead-letter topic's log end offsets. Checkpoints save
  /// it, so that dead letters lost in a restore of the source are noticed. It is unset without
  /// --resume.
  std::optional<std::uint64_t> end_;
  /// This is the record counters' total of dead letters that `end_` includes.
  std::int64_t counted_ = 0;
};

}  // namespace spool
