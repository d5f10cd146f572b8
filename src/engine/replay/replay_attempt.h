#pragma once
/// One attempt of a replay with a target. It opens the parts in the order that a resume needs, runs
/// a VerbatimRun or a ReplayLoop, and saves the last checkpoint. It fails in an outage; Restarts
/// may then start another, which resumes.

#include <memory>
#include <optional>
#include <vector>

#include "engine/consume/printer.h"
#include "engine/consume/record_decoder.h"
#include "engine/replay/offset_sync_store.h"
#include "engine/replay/replay_dead_letters.h"
#include "engine/replay/verbatim_run.h"
#include "format/schema/copied_ids.h"

namespace spool {

/// For one thread. Borrows everything.
class ReplayAttempt {
 public:
  struct Destination {
    Backend& backend;
    Producer& producer;
    ProgramDriver* program = nullptr;         ///< in front of the producer
    schema::CopiedIds* copied_ids = nullptr;  ///< between two registries
  };
  ReplayAttempt(ReplaySources& sources, RecordDecoder& decoder, const Destination& to,
                Restarts& restarts, const ReplayOptions& options, const EngineContext& common)
      : sources_(sources),
        decoder_(decoder),
        to_(to),
        restarts_(restarts),
        options_(options),
        common_(common) {}

  struct Outcome {
    std::vector<Error> errors;
    bool complete = false;  ///< all that was asked for is stored
  };
  /// `printer` formats the records for a program.
  [[nodiscard]] Outcome run(const Printer& printer);

 private:
  enum class Phase : std::uint8_t {
    kOpening,  ///< nothing is sent or saved; then kCopying
    kCopying,  ///< ReplaySource::done counts; then kDone, unless a signal or an error stops it
    kDone,     ///< all that was asked for is sent
  };

  [[nodiscard]] Result<void> open(const Printer& printer);
  [[nodiscard]] Result<void> save_start();
  [[nodiscard]] Result<void> copy();
  [[nodiscard]] Result<bool> replay_records(ReplayFollower& follower);
  [[nodiscard]] bool needs_merge() const;
  [[nodiscard]] Result<void> move_groups() {
    return verbatim_ ? verbatim_->move_groups() : ranges_->move_groups(*groups_);
  }
  void count_stored();
  [[nodiscard]] Result<void> store_rest();
  [[nodiscard]] Error with_first_unstored(Error error) const;

  ReplaySources& sources_;
  RecordDecoder& decoder_;
  const Destination to_;
  Restarts& restarts_;
  const ReplayOptions& options_;
  const EngineContext& common_;
  ResumeFile* const file_ = to_.producer.resume_file();  ///< null without --resume
  ReplayTargets targets_{to_.backend, to_.producer, sources_, options_, common_};
  ReplayCheckpoints checkpoints_{sources_, targets_, to_.program, restarts_, options_.read};
  ReplayDeadLetters letters_{checkpoints_, sources_.tally(), restarts_, options_.read.group,
                             *common_.account};
  std::optional<OffsetSyncStore> ranges_;  ///< of a plain copy with a resume file
  std::unique_ptr<GroupOffsetSync> groups_;
  std::unique_ptr<ReplaySink> sink_;
  std::optional<VerbatimRun> verbatim_;
  Phase phase_ = Phase::kOpening;
};

}  // namespace spool
