#pragma once
/// The words in which delete, trim, alter and compact report a deletion, before and after it.

#include <string>

#include "log/compaction/compact.h"
#include "log/deletion/deletion.h"
#include "topics/topics_actions.h"

namespace spool {

/// "1 record", "7 records" or "at most 7 records".
[[nodiscard]] std::string records_text(const RecordCount& records);
/// "7 records (2 without a key)".
[[nodiscard]] std::string records_text(const Compacted& compacted);
/// Null for an upper bound.
[[nodiscard]] Cell records_cell(const RecordCount& records);

/// Whether the counts are shown. Counting reads the records, so it is skipped otherwise.
[[nodiscard]] bool shows_counts(const TopicsCall& call, Level level = Level::kEvent);
/// A dry run reads whatever it takes, but a change must not wait long for its report.
[[nodiscard]] CountEffort count_effort(const TopicsCall& call);
/// Only JSON has the counts; the columns of the other formats are fixed.
[[nodiscard]] bool prints_json(const TopicsCall& call);

/// The count of a `plan` as an upper bound, if another process made its run differ.
[[nodiscard]] RecordCount records_deleted(RecordCount planned, const TrimResult& plan,
                                          const TrimResult& done);

/// For a partition that cannot be read.
[[nodiscard]] Diagnostic unknown_count(const TopicPartition& at, const Error& reason);
/// As TrimResult::bytes, for a partition whose segments are on another node.
inline constexpr std::int64_t kUnknownBytes = -1;

// Each says what a dry run would do or what a run did, unless that is nothing.
void report_deletion(const TopicsCall& call, const TopicPartition& at, const TrimResult& range,
                     const RecordCount& records, Level level = Level::kEvent);
void report_compaction(const TopicsCall& call, const TopicPartition& at,
                       const Compacted& compacted);

}  // namespace spool
