#pragma once
/// The dead letters of a replay. Their topic is with the source, so no transaction has both a
/// letter and the checkpoint that passes its record. The letter is stored first, and a kill between
/// the two repeats it.

#include <memory>

#include "mirror/replay_checkpoints.h"
#include "pipeline/dead_letter.h"

namespace spool {

inline constexpr const char* kRefusalHint = "--dead-letter TOPIC sets such records aside";

/// For one thread. Borrows everything.
class ReplayLetters {
 public:
  ReplayLetters(ReplayCheckpoints& checkpoints, Restarts& restarts, const GroupOptions& options,
                Account& account)
      : checkpoints_(checkpoints),
        file_(checkpoints.downstream().resume_file()),
        restarts_(restarts),
        options_(options),
        letters_(account) {}

  /// Before the first checkpoint.
  [[nodiscard]] Result<void> open(const SourceTopics& from);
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

 private:
  ReplayCheckpoints& checkpoints_;
  ResumeFile* const file_;  ///< set if there is a topic, if only to a temporary file
  Restarts& restarts_;
  const GroupOptions& options_;
  std::unique_ptr<Producer> producer_;
  TopicProducer* topic_ = nullptr;
  DeadLetters letters_;
};

}  // namespace spool
