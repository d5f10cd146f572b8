#pragma once
/// What a job with $state needs of its input, whether it prints or stores: a topic that is no
/// table, and the time by which its backlog is merged.

#include "backend/time_merge.h"
#include "engine/sources/topics/record_decoder.h"
#include "engine/sources/topics/sink.h"

namespace spool {

/// Refuses totals that would add up the replaced rows of a compacted topic.
[[nodiscard]] Result<void> check_input_of_totals(SinkContext& context);
/// The same for the topics that have appeared since the start, as with --retry or --include.
/// `checked` has those that an earlier call has accepted.
[[nodiscard]] Result<void> check_later_input(SinkContext& context, std::set<std::string>& checked);

/// Returns whether the results may depend on the order of the records of different partitions.
[[nodiscard]] bool needs_time_order(const ConsumeOptions& options);
/// Returns what reads --timestamp-from for the merge, or an empty function if the job has no such
/// option. It borrows both arguments.
[[nodiscard]] TimeMerge::TimeOf input_time_reader(const ConsumeOptions& options,
                                                  RecordDecoder& decoder);

}  // namespace spool
