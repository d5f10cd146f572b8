#pragma once
/// `produce --exec`: what the program reads, and how its results become records.

#include <string>

#include "pipeline/program_stage.h"
#include "produce/record_fields.h"

namespace spool {

/// Records older than this may be deleted as soon as they are stored, so they are no proof for
/// --after.
[[nodiscard]] std::optional<std::int64_t> expiry_of_records(const TopicProducer& topic);

/// Borrows everything for as long as the program runs.
[[nodiscard]] Result<void> start_program(ProgramStage& program, const ProduceOptions& options,
                                         const Framer& framer, RecordFields& fields);

/// The record that `framer` has just returned, in the form that the results have too. It may
/// borrow from `scratch`.
[[nodiscard]] std::string_view text_for_program(const FramingOptions& framing, const Framer& framer,
                                                const ParsedRecord& parsed, std::string& scratch);

/// Without --resume: says what was read, and is not stored. `rest` was not given to the program.
void say_program_counts(ProgramStage& program, std::int64_t rest, bool closing_failed);

}  // namespace spool
