#pragma once
/// Topics that a backup kept from an earlier moment than the rest of it. A pipeline that continues
/// on them may lack results or repeat them, so each group is warned once of each that it uses.
///
/// A plain copy of the backup lists them in `spool.backup`, and a restore in `spool.earlier`, which
/// also has the groups that were warned. spool-formats(5) has both formats.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "store/store.h"

namespace spool {

inline constexpr const char* kEarlierFile = "spool.earlier";
inline constexpr const char* kEarlierTopicsHint =
    "if a group reads or writes such a topic, check its results; 'spool reset-offsets' moves it";

/// The moment of each topic, by name.
using EarlierTopics = std::map<std::string, TimestampMs>;

/// Durable on return. All groups are warned again.
[[nodiscard]] Result<void> note_earlier_topics(const LogEnv& env, const EarlierTopics& topics);

[[nodiscard]] bool has_earlier_topics(const LogEnv& env);

/// Names the topics that the group has not been warned of in this directory; nullopt if there are
/// none. An empty `group` stands for the clients of a broker. Only the topics that it `uses` count,
/// if that is given.
[[nodiscard]] std::optional<Diagnostic> take_earlier_topics_warning(
    Store& store, const std::string& group,
    const std::function<bool(const std::string&)>& uses = {});

}  // namespace spool
