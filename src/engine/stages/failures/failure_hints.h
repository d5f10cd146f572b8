#pragma once
/// Builds the hints that tell the user how to go on after the program of --exec, --pipe or --jq has
/// failed and stopped spool. The runners and their callers add them to the error. Hints that lose
/// no record come first: repair the command, then use --dead-letter, and only then skip the record.

#include <string>

#include "engine/stages/core/runner.h"

namespace spool {

/// Returns the hints for a run that has failed for good, and whose first record is `first`. `end`
/// says how the command exited, and `outcome` classifies that exit. There are no hints after an
/// interruption. A command that cannot be executed gets no advice to dead-letter or skip. A hint
/// that does not apply may be an empty string.
[[nodiscard]] Hints hints_for_failure(const RunnerOptions& rules, const InputPlace& first,
                                      Outcome outcome, const CommandEnd& end);
/// Returns the hint to add --dead-letter, as in "--dead-letter orders.dlq" if `at` is in orders.
/// The hint is empty if the option is given already. It is also empty where the option is not
/// allowed: with --offsets-file, or with neither a group nor a target topic.
[[nodiscard]] std::string dead_letter_hint(const RunnerOptions& rules, const TopicPartition& at);
/// Returns hints that suggest --dead-letter and --on-bad skip, for an error about a refused result.
/// Returns none if such an option is given already, or if results do not go to a topic.
[[nodiscard]] Hints refusal_hints(const RunnerOptions& rules);
/// Returns the hint with the spool command, such as reset-offsets, that moves consume past the
/// failed record. All earlier records must be committed. `kept_jobs` is the number of kept jobs
/// that the move would discard. The hint is empty if the next run would not start at the committed
/// offset.
[[nodiscard]] std::string skip_hint(const ConsumeOptions& options, const InputPlace& record,
                                    std::int64_t kept_jobs);
/// Appends a hint on how to skip a record, but keeps the hint to allow a stage's failure last.
void add_skip_hint(Hints& hints, std::string hint);
/// Adds a hint on how to skip the failed record in produce or replay with --resume, unless `hints`
/// has one. No spool command moves a resume file's position. So the hint is to delete the record,
/// or to run once with a stand-in program such as `[ $SPOOL_OFFSET = 7 ]`, which succeeds only for
/// that record.
///
/// The stand-in then fails at the next record, and this function is called again. It recognizes the
/// stand-in, and replaces `hints` by the advice to go back to the real program.
void add_resumed_skip_hint(const RunnerOptions& rules, const InputPlace& record, Hints& hints);

/// Returns the error with which a failed program stops spool. Its code is Errc::kCancelled.
/// Cause::kProgramFailed ensures that the error is reported even after a signal.
[[nodiscard]] inline Error program_failure(std::string what, Hints hints = {}) {
  return {Errc::kCancelled, 0, std::move(what), Cause::kProgramFailed, {}, std::move(hints)};
}

}  // namespace spool
