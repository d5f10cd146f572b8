#pragma once
/// A restore never overwrites a topic. It compares the topic with its backup, and offers commands
/// that lose the records of neither.

#include <optional>
#include <string>
#include <vector>

#include "engine/backup/opened_backup.h"

namespace spool::backup {

enum class Comparison : std::uint8_t { kOffsets, kRecords };

/// An Errc::kExists with those commands, if `live` lacks records of `saved` or has another ID.
[[nodiscard]] Result<std::optional<Error>> compare_with_backup(const OpenedBackup& backup,
                                                               const TopicInfo& saved,
                                                               Store& target, const TopicInfo& live,
                                                               Comparison comparison);

/// The topic in which those commands saved the later records, if they can go back to their offsets.
[[nodiscard]] std::optional<std::string> saved_continuation(const OpenedBackup& backup,
                                                            const TopicInfo& saved, Store& target);

/// If they cannot: where they are, and whether the replaced topic had more partitions.
[[nodiscard]] std::vector<Diagnostic> describe_saved_records(const TopicInfo& saved, Store& target);

/// An unused name for a topic that gets the backup's records of `topic`.
[[nodiscard]] std::string restored_topic_name(Store& target, const std::string& topic);

/// The command that copies records of a topic from the backup to another topic of the target.
[[nodiscard]] std::string copy_command(const OpenedBackup& backup, const std::string& topic,
                                       const std::string& target, const std::string& to_topic,
                                       const std::string& options);

}  // namespace spool::backup
