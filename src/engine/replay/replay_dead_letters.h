#pragma once
/// The dead letters of a replay. Their topic is with the source, so no transaction has both a
/// letter and the checkpoint that passes its record. Letters are held until just before that
/// checkpoint, and a kill between the two repeats them.

#include <memory>
#include <vector>

#include "engine/programs/dead_letter.h"
#include "engine/programs/record_copy.h"
#include "engine/replay/replay_checkpoints.h"
#include "runtime/engine_context.h"

namespace spool {

inline constexpr const char* kRefusalHint = "--dead-letter TOPIC sets such records aside";

/// For one thread. Borrows everything.
class ReplayDeadLetters {
 public:
  ReplayDeadLetters(ReplayCheckpoints& checkpoints, ReplayTally& tally, Restarts& restarts,
                    const GroupOptions& options, RecordCounters& account)
      : checkpoints_(checkpoints),
        file_(checkpoints.downstream().resume_file()),
        stored_(tally.stored_letters),
        restarts_(restarts),
        options_(options),
        account_(account) {}

  /// Before the first checkpoint.
  [[nodiscard]] Result<void> open(const SourceTopics& from, const EngineContext& common);
  // Null without --dead-letter.
  [[nodiscard]] Producer* producer() const { return producer_.get(); }
  [[nodiscard]] TopicProducer* topic() const { return topic_; }

  /// Why a broker has refused the source's current record in an earlier attempt; or null.
  [[nodiscard]] const Error* refusal_of(const ReplaySource& source) const {
    if (restarts_.refusals.empty()) return nullptr;
    const auto found = restarts_.refusals.find({source.number, source.record().offset});
    return found == restarts_.refusals.end() ? nullptr : &found->second;
  }
  /// Takes the source's current record. Without --dead-letter, returns the error.
  [[nodiscard]] Result<void> set_aside(ReplaySource& source, const BadRecord& bad);
  /// Whether letters could not be stored, so that no checkpoint may follow.
  [[nodiscard]] bool failed() const { return !status_; }

 private:
  struct Held {
    const ReplaySource* source = nullptr;
    ReplayTally::RecordId id;
    PartitionId partition;
    RecordCopy letter;
  };
  [[nodiscard]] Result<void> hold(const ReplaySource& source, const BadRecord& bad);
  [[nodiscard]] Result<void> send_held();
  [[nodiscard]] Result<void> store_held();
  [[nodiscard]] bool has_unnoted() const;
  void note_end();

  ReplayCheckpoints& checkpoints_;
  ResumeFile* const file_;  ///< set if there is a topic, if only to a temporary file
  std::set<ReplayTally::RecordId>& stored_;
  Restarts& restarts_;
  const GroupOptions& options_;
  RecordCounters& account_;
  std::unique_ptr<Producer> producer_;
  TopicProducer* topic_ = nullptr;
  DeadLetters letters_{account_};
  std::vector<Held> held_;
  std::size_t held_bytes_ = 0;
  Result<void> status_;
  std::optional<std::uint64_t> end_;  ///< at most dead_letters_end(); unset without --resume
  std::int64_t noted_letters_ = 0;    ///< of the account, which `end_` includes
};

}  // namespace spool
