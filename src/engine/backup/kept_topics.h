#pragma once
/// Carries topics of the previous backup over into the staged one, with their configs, their log
/// start offsets and the offsets that groups had in them.

#include <map>
#include <string>

#include "engine/backup/manifest.h"
#include "store/store.h"

namespace spool::backup {

/// As the previous backup has them, by name.
using KeptTopics = std::map<std::string, TopicInfo>;

/// The staged transactions must be closed. Drops what was staged of these topics.
[[nodiscard]] Result<void> keep_topics(Store& backup, Store& staging, const KeptTopics& kept,
                                       const Manifest& previous, Manifest& next);

}  // namespace spool::backup
