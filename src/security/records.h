#pragma once
/// The security state as text records, which both `spool.security` and the cluster metadata hold.
/// spool-formats(5) describes them.

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"
#include "security/state.h"

namespace spool::security {

using Records = std::map<std::string, std::string>;
/// nullopt deletes the record.
using RecordUpdates = std::map<std::string, std::optional<std::string>>;

inline constexpr const char* kSecretRecord = "secret";
/// Keeps the state well within the limit of a quorum snapshot.
inline constexpr std::size_t kStateBytesMax = std::size_t{32} << 20;

[[nodiscard]] Records to_records(const State& state);
/// Errc::kCorrupt for a malformed or unknown record, because skipping it might grant access.
[[nodiscard]] Result<State> from_records(const Records& records);

/// Validates `changes` and returns the records that they alter, including a new secret if there is
/// none. Errc::kTooLarge if the state would grow beyond kStateBytesMax.
[[nodiscard]] Result<RecordUpdates> plan_updates(const Records& records, const Changes& changes);

}  // namespace spool::security
