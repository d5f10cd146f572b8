#pragma once
/// `DIR/spool.tier`: where the directory offloads segments to. spool-formats(5) has the
/// format.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "log/place.h"
#include "store/catalogue.h"

namespace spool {

inline constexpr const char* kTierFile = "spool.tier";

struct TierFile {
  std::string url;
  /// The first component of the keys that the directory may write and delete.
  std::string owner;
  /// Of the directory that `owner` was chosen for; a copy has another.
  std::string identity;
  /// "TOPIC/ID" of deleted topics that the store does not know to be deleted.
  std::vector<std::string> deleted;
  /// From the store's marker; empty if none was recorded.
  std::string store_id = {};

  bool operator==(const TierFile&) const = default;
};

/// nullopt if the directory has no store.
[[nodiscard]] Result<std::optional<TierFile>> read_tier_file(const LogEnv& env);
/// Errc::kUsage if it has none.
[[nodiscard]] Result<TierFile> require_tier_file(const LogEnv& env);
/// Takes the `topics` lock, and writes the file durably if `change` alters it. A missing file is
/// passed in as an empty one.
[[nodiscard]] Result<TierFile> update_tier_file(const LogEnv& env,
                                                const std::function<void(TierFile&)>& change);

/// Whether a topic's configs may go from `before` to `after` in this directory. Errc::kUsage.
[[nodiscard]] Result<void> check_tier_change(const LogEnv& env, const TopicConfig& before,
                                             const TopicConfig& after);
/// Lists a topic that is about to be deleted, if it has offloaded anything. Needs the `topics`
/// lock.
[[nodiscard]] Result<void> note_tiered_deletion(const LogEnv& env, const LeavingTopic& topic);

}  // namespace spool
