#pragma once
/// The configs that a broker gives a topic which does not set its own.
///
/// A default that ACLs hide is assumed to be Kafka's.

#include <optional>
#include <string>

#include "backend/admin.h"
#include "backend/backend.h"
#include "store/topic_config.h"

namespace spool {

/// As far as the broker reveals them; nullopt for a directory without a running broker.
[[nodiscard]] Result<std::optional<TopicConfig>> broker_topic_defaults(Backend& backend,
                                                                       const std::string& topic);

/// The same for a topic that does not exist yet, if the broker answers within a few seconds.
[[nodiscard]] std::optional<TopicConfig> new_topic_defaults(Backend& backend);

/// A config of the broker itself, if there is one and it reveals that within a few seconds.
[[nodiscard]] std::optional<std::string> broker_config(Backend& backend, std::string_view name);

/// As the running broker of a directory has them; nullopt if there is none, and for a cluster.
[[nodiscard]] Result<std::optional<EffectiveConfigs>> served_configs(Backend& backend,
                                                                     const std::string& topic);

/// Tells of new topics that got one partition by default, if the broker's num.partitions differs.
/// Asks the broker once, and says nothing if there is none or it does not reveal the config.
class PartitionDefault {
 public:
  /// `option` sets the count; empty if the command has none.
  PartitionDefault(Reporter reporter, std::string_view option)
      : reporter_(std::move(reporter)), option_(option) {}
  void note_created(Backend& backend, const std::string& topic);

 private:
  Reporter reporter_;
  std::string option_;
  std::optional<std::int32_t> count_;
};

/// Whether compaction can explain a missing record, also by a broker's default.
[[nodiscard]] bool may_be_compacted(Backend& backend, const TopicInfo& topic);

}  // namespace spool
