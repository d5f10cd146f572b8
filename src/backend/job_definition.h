#pragma once
/// What a job saves about itself, so that a later run can tell whether it is the same job.
/// CommitNote encodes the period and the schema ids, for commit metadata and for an offsets file.
/// resume/saved_definition.h is the codec of a resume file.

#include <cstdint>
#include <optional>
#include <string>

#include "backend/time_range.h"

namespace spool {

struct JobDefinition {
  /// A hash of the options that select the records, such as the start and the partitions.
  std::optional<std::uint64_t> selection = {};
  std::optional<std::uint64_t> program = {};  ///< A hash of the program's options, even if empty.
  /// The job skips the records of other times for good, so a run with another period would miss
  /// some.
  std::optional<TimeRange> period = {};
  bool adopts_period = false;  ///< A run with the same selection may give the job any period.
  std::string avro_ids = {};   ///< As from SchemaIds::text().

  /// Says in which respects a run agrees with a saved job.
  struct Match {
    bool selection;  ///< It matches if either side has none.
    bool program;    ///< A run that gives no hash of its program matches any job.
    bool period;
  };
  /// Compares this saved job with the definition that a run's options give.
  [[nodiscard]] Match match(const JobDefinition& run) const {
    const bool same_selection = !selection || !run.selection || selection == run.selection;
    return {.selection = same_selection,
            .program = !run.program || program == run.program,
            .period = period == run.period || (adopts_period && same_selection)};
  }
};

}  // namespace spool
