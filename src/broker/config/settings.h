#pragma once
/// The broker's configs as they are now: said at the start, or changed by clients while it runs.
/// What clients change is kept in `DIR/spool.configs`:
///
///   spool configs 1
///   all NAME VALUE
///   N NAME VALUE
///   group KEY VALUE
///   xxh3 HEX
///
/// for any broker, for the one whose node id is N, and for a group. In a cluster the file is this
/// node's copy of the configs that the quorum replicates.

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "broker/config/broker_config.h"
#include "log/place.h"
#include "replication/controller/config_records.h"

namespace spool::broker {

/// Where a config comes from, as clients are told; of the broker's the lowest wins.
enum class ConfigSource : std::int8_t {
  kTopic = 1,
  kThisBroker = 2,
  kAllBrokers = 3,
  kStart = 4,
  kDefault = 5,
  kGroup = 8,
};

struct ConfigSynonym {
  std::string_view name;
  std::string value;
  ConfigSource source = ConfigSource::kDefault;
};

using ConfigValues = std::map<std::string, std::string, std::less<>>;

/// Errc::kUsage unless `name` can be set to `value` while the broker runs.
[[nodiscard]] Result<void> validate_dynamic_config(std::string_view name, std::string_view value);
[[nodiscard]] ConfigValues with_updates(ConfigValues values, const cluster::ConfigUpdates& updates);

/// Thread-safe, but for load().
class Settings {
 public:
  /// `at_start` was validated.
  Settings(ConfigValues at_start, std::int32_t node_id)
      : node_id_(node_id), at_start_(std::move(at_start)) {}

  /// What clients have changed before.
  [[nodiscard]] Result<void> load(const LogEnv& env);

  /// Of a config that has a value always.
  [[nodiscard]] std::int64_t number(std::string_view name) const;
  [[nodiscard]] double real(std::string_view name) const;
  [[nodiscard]] bool flag(std::string_view name) const;
  [[nodiscard]] std::string value(std::string_view name) const;
  /// The entries of a comma-separated value, in lower case.
  [[nodiscard]] std::vector<std::string> list(std::string_view name) const;
  /// What topics get that say nothing themselves, where it is not what they have anyway.
  [[nodiscard]] TopicConfig topic_defaults() const;

  /// All that was said of `name`, or of a config that means the same, the one that counts first.
  /// Empty where another name counts.
  [[nodiscard]] std::vector<ConfigSynonym> synonyms(std::string_view name) const;

  /// What clients have set: for all brokers, or for this one.
  [[nodiscard]] ConfigValues changed(bool all_brokers) const;
  /// Sets just that; durable on return. Errc::kUsage for a config that does not exist, is not
  /// valid, or is said at the start only.
  [[nodiscard]] Result<void> change(const LogEnv& env, bool all_brokers, ConfigValues values,
                                    bool validate_only);
  /// Applies the configs that the quorum has committed. They take effect even if the file cannot
  /// be written; the next call tries to write it again.
  [[nodiscard]] Result<void> apply_replicated(const LogEnv& env, const cluster::ConfigUpdates& all,
                                              const cluster::ConfigUpdates& mine,
                                              const cluster::ConfigUpdates& groups = {});

  // Group configs, by group_config_key().
  [[nodiscard]] std::optional<std::string> group_config(std::string_view key) const;
  [[nodiscard]] ConfigValues group_configs() const;
  /// `updates` are validated. Durable on return.
  [[nodiscard]] Result<void> change_groups(const LogEnv& env,
                                           const cluster::ConfigUpdates& updates);

 private:
  [[nodiscard]] Result<void> store(const LogEnv& env, const ConfigValues& mine,
                                   const ConfigValues& all, const ConfigValues& groups) const;

  const std::int32_t node_id_;
  const ConfigValues at_start_;
  std::vector<std::string> others_;  ///< lines of the file that are for other node ids
  std::mutex change_mutex_;          ///< one change at a time
  bool unsaved_ = false;             ///< the file is out of date; guarded by change_mutex_
  mutable std::mutex mutex_;         ///< guards all below
  ConfigValues mine_;
  ConfigValues all_;
  ConfigValues groups_;
};

}  // namespace spool::broker
