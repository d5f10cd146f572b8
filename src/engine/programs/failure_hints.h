#pragma once
/// The ways on after a program has stopped its job. Those that lose nothing come first.

#include <string>

#include "engine/programs/runner.h"

namespace spool {

/// After a run on the records from `first` on has failed for good.
[[nodiscard]] Hints hints_for_failure(const RunnerOptions& rules, const InputPlace& first,
                                      Outcome outcome, const CommandEnd& end);
/// The options that set failing records aside. Empty if the job has them, or cannot take them.
[[nodiscard]] std::string dead_letter_hint(const RunnerOptions& rules, const TopicPartition& at);
/// For consume, once all records before this one are committed. Empty if the next run would not
/// start at the committed offset.
[[nodiscard]] std::string skip_hint(const ConsumeOptions& options, const InputPlace& record,
                                    std::int64_t kept_jobs);
/// The same for produce and replay with a resume file, unless `hints` has a way to skip it.
void add_resumed_skip_hint(const RunnerOptions& rules, const InputPlace& record, Hints& hints);

/// Errc::kCancelled for a run that a program has ended. It is reported even after a signal.
[[nodiscard]] inline Error program_failure(std::string what, Hints hints = {}) {
  return {Errc::kCancelled, 0, std::move(what), Cause::kProgramFailed, {}, std::move(hints)};
}

}  // namespace spool
