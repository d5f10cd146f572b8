#pragma once
/// Warnings that retention.ms takes records of which a backup may have the only other copy.

#include <optional>

#include "engine/backup/manifest.h"
#include "engine/backup/snapshot.h"

namespace spool::backup {

/// Whether a retention limit keeps less than before. A negative one is unlimited.
[[nodiscard]] inline bool is_lowered(std::int64_t before, std::int64_t now) {
  return now >= 0 && (before < 0 || now < before);
}

/// Of the records in `backup` that have expired under the config of `topic`, but not under that of
/// `saved`. Only one run sees both configs, so it also warns if the source still has the records.
[[nodiscard]] std::optional<Diagnostic> lowered_retention_warning(Store& backup,
                                                                  const TopicInfo& saved,
                                                                  const TopicInfo& topic,
                                                                  const Snapshot& source);

/// Of the records in `backup` that have already expired when `topic` is restored.
[[nodiscard]] std::optional<Diagnostic> expired_records_warning(Store& backup,
                                                                const Manifest& manifest,
                                                                const TopicInfo& topic);

}  // namespace spool::backup
