#pragma once
/// Handles a topic that `spool topics restore` finds in both the backup and the target directory.
/// A restore never overwrites a topic. It compares the two, and if the backup has more, it suggests
/// commands that lose the records of neither:
/// - copy the missing records from the backup to a new topic, TOPIC.restored; or
/// - save the topic's other records in TOPIC.newer, delete the topic, and restore it.
///
/// In these functions, `saved` is the topic in the backup, and `live` is the one in `target`.

#include <optional>
#include <string>
#include <vector>

#include "engine/backup/opened_backup.h"

namespace spool::backup {

/// kOffsets compares only where each partition starts and ends. kRecords also reads the offsets
/// that both sides have, to find records that were lost or replaced there.
enum class Comparison : std::uint8_t { kOffsets, kRecords };

/// Returns an Errc::kExists that describes the difference if `live` has another topic ID, lacks
/// records or partitions of `saved`, or is missing from the catalogue. Its hints have the commands
/// that apply. Returns nullopt if there is no such difference, and fails if it cannot compare.
[[nodiscard]] Result<std::optional<Error>> compare_with_backup(const OpenedBackup& backup,
                                                               const TopicInfo& saved,
                                                               Store& target, const TopicInfo& live,
                                                               Comparison comparison);

/// Returns the name of the latest TOPIC.newer if each of its partitions continues where the
/// backup's ends, so that `replay --verbatim` can append its records at their original offsets.
[[nodiscard]] std::optional<std::string> saved_continuation(const OpenedBackup& backup,
                                                            const TopicInfo& saved, Store& target);

/// Returns the warnings for a TOPIC.newer that saved_continuation() has rejected: that it still has
/// the later records, and that it has more partitions than the backup, if it does. Returns none if
/// there is no such topic.
[[nodiscard]] std::vector<Diagnostic> describe_saved_records(const TopicInfo& saved, Store& target);

/// Returns the first of TOPIC.restored, TOPIC.restored2 and so on that is not a topic of `target`.
[[nodiscard]] std::string restored_topic_name(Store& target, const std::string& topic);

/// Returns the `spool replay` command that copies `topic` from the backup to `to_topic` in the
/// directory `target`. `options` are further words of that command, which select the records.
[[nodiscard]] std::string copy_command(const OpenedBackup& backup, const std::string& topic,
                                       const std::string& target, const std::string& to_topic,
                                       const std::string& options);

}  // namespace spool::backup
