#pragma once
/// A topic's configs under Kafka's names, with Kafka's defaults and limits (those of 4.3). Values
/// are kept as the text that was set.
///
/// As in Kafka, blanks around a value are ignored, integers are decimal, booleans are true or false
/// in any case, and lists are separated by commas. Narrower than Kafka: a double is plain decimal
/// (no NaN, no hexadecimal, no suffix). Wider: nothing.

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "record/compress.h"

namespace spool {

enum class ConfigType : std::uint8_t { kBoolean, kInt, kLong, kDouble, kString, kList };

/// What setting a config does here.
enum class ConfigUse : std::uint8_t {
  kLog,       ///< for the storage engine
  kReplicas,  ///< kept; matters only where partitions have replicas
  kTiered,    ///< matters only with remote.storage.enable
  kNone,      ///< kept, without effect: spool never allocates a segment ahead of its records
};

/// One config that a topic may have.
struct TopicConfigDef {
  std::string_view name;
  ConfigType type = ConfigType::kString;
  std::string_view preset{};  ///< the default, as text
  std::string_view
      broker_name{};  ///< the broker's config for the default; empty when there is none
  ConfigUse use = ConfigUse::kLog;
  /// Bounds of numbers, both allowed.
  std::int64_t min = std::numeric_limits<std::int64_t>::min();
  std::int64_t max = std::numeric_limits<std::int64_t>::max();
  std::optional<std::int64_t> also{};           ///< one more number, outside the bounds
  std::span<const std::string_view> choices{};  ///< of strings and list entries; case matters
};

/// "boolean", "int", "long", "double", "string" or "list".
[[nodiscard]] std::string_view config_type_name(ConfigType type);

/// Every config, by name in ascending order.
[[nodiscard]] std::span<const TopicConfigDef> topic_config_defs();

/// nullptr for an unknown name.
[[nodiscard]] const TopicConfigDef* find_topic_config(std::string_view name);

/// The only value of a config that is accepted at Kafka's default but not stored, or else nullopt.
/// topic_config_defs() does not list these.
[[nodiscard]] std::optional<std::string_view> fixed_topic_config(std::string_view name);

/// Errc::kUsage with a message that names the config: unknown name (the message offers the nearest
/// one, or the topic's name of a broker config), malformed value, or value out of bounds.
[[nodiscard]] Result<void> validate_topic_config(std::string_view name, std::string_view value);

/// The effective config of one topic. The getters give the topic's own value, else one that it
/// inherits from a broker, else Kafka's default. A value that another program wrote counts as the
/// default if it does not fit. They parse at each call: the storage engine reads them once per
/// opened partition. Thread-safe as far as const.
class TopicConfig {
 public:
  using Values = std::map<std::string, std::string, std::less<>>;

  /// Validates, then sets or replaces.
  [[nodiscard]] Result<void> set(std::string_view name, std::string_view value);
  /// Sets what was stored before or by another program, without a look at it.
  void keep(std::string_view name, std::string_view value);
  /// Back to the default; false when it was not set.
  bool erase(std::string_view name);

  /// Takes a broker's defaults for the configs that the topic does not set.
  void inherit(const TopicConfig& defaults) { inherited_ = defaults.values_; }
  /// Returns the config without what it inherits. Only a broker may delete records by its defaults.
  [[nodiscard]] TopicConfig own() const;
  /// Says whether tombstones stay for as long as neither the topic nor its broker sets
  /// delete.retention.ms. Without this mark, they stay for Kafka's day.
  void keep_tombstones_by_default(bool keeps) { keeps_tombstones_by_default_ = keeps; }
  [[nodiscard]] bool keeps_tombstones_by_default() const { return keeps_tombstones_by_default_; }
  /// This entry stands for that mark in the catalogue, in a cluster's metadata and in a request to
  /// a directory's broker. set() and keep() turn it into the mark. An earlier release reads it as a
  /// limit that is never reached.
  static constexpr std::pair<const char*, const char*> kKeepsTombstones{"delete.retention.ms",
                                                                        "+9000000000000000000"};
  /// Returns values(), and kKeepsTombstones if the topic has the mark and no limit of its own.
  [[nodiscard]] Values marked_values() const;

  /// Rules between configs, for after the last set(): min.compaction.lag.ms is at most
  /// max.compaction.lag.ms, and Kafka's rules for tiered storage. Errc::kUsage.
  [[nodiscard]] Result<void> validate() const;

  /// What the topic sets itself, in the order of names.
  [[nodiscard]] const Values& values() const { return values_; }
  /// The text that counts; nullopt for an unknown name that is not set.
  [[nodiscard]] std::optional<std::string_view> text(std::string_view name) const;
  [[nodiscard]] bool is_set(std::string_view name) const { return values_.contains(name); }
  [[nodiscard]] bool is_set_or_inherited(std::string_view name) const {
    return is_set(name) || inherited_.contains(name);
  }

  // Segments.
  [[nodiscard]] std::int64_t segment_bytes() const { return number("segment.bytes"); }
  [[nodiscard]] std::int64_t segment_ms() const { return number("segment.ms"); }
  /// Data only: spool does not spread rolls over time.
  [[nodiscard]] std::int64_t segment_jitter_ms() const { return number("segment.jitter.ms"); }
  /// The age at which a segment is rolled: segment.ms, and with compaction no later than
  /// max.compaction.lag.ms, since the active segment is never compacted.
  [[nodiscard]] std::int64_t roll_ms() const;
  [[nodiscard]] std::int64_t segment_index_bytes() const { return number("segment.index.bytes"); }
  [[nodiscard]] std::int64_t index_interval_bytes() const { return number("index.interval.bytes"); }
  [[nodiscard]] std::int64_t flush_messages() const { return number("flush.messages"); }
  [[nodiscard]] std::int64_t flush_ms() const { return number("flush.ms"); }

  // What may be appended, and how it is stored.
  /// nullopt when neither set nor inherited: local commands have a limit of their own.
  [[nodiscard]] std::optional<std::int64_t> max_message_bytes() const;
  [[nodiscard]] bool log_append_time() const;
  [[nodiscard]] std::int64_t message_timestamp_before_max_ms() const {
    return number("message.timestamp.before.max.ms");
  }
  [[nodiscard]] std::int64_t message_timestamp_after_max_ms() const {
    return number("message.timestamp.after.max.ms");
  }
  /// nullopt = "producer": batches stay as they were sent.
  [[nodiscard]] std::optional<Codec> compression_type() const;
  /// The level for a codec: what is set, else the codec's default. A Compressor takes it.
  [[nodiscard]] int compression_level(Codec codec) const;

  // Retention. With neither compacts() nor deletes() everything stays.
  /// A broker's default policy does not make a tiered topic a compacted one.
  [[nodiscard]] bool compacts() const { return has_policy("compact") && !remote_storage(); }
  [[nodiscard]] bool deletes() const { return has_policy("delete"); }
  /// -1 = no limit.
  [[nodiscard]] std::int64_t retention_ms() const { return number("retention.ms"); }
  /// Negative = no limit; Kafka takes any negative number.
  [[nodiscard]] std::int64_t retention_bytes() const { return number("retention.bytes"); }
  [[nodiscard]] std::int64_t file_delete_delay_ms() const { return number("file.delete.delay.ms"); }

  // Tiered storage. A local retention of -2 is the same as the overall one.
  [[nodiscard]] bool remote_storage() const { return flag("remote.storage.enable"); }
  [[nodiscard]] bool remote_copy_disabled() const { return flag("remote.log.copy.disable"); }
  [[nodiscard]] bool remote_delete_on_disable() const {
    return flag("remote.log.delete.on.disable");
  }
  /// Whether the topic may have objects in the store, if only to delete them.
  [[nodiscard]] bool uses_store() const { return remote_storage() || remote_delete_on_disable(); }
  [[nodiscard]] std::int64_t local_retention_ms() const { return number("local.retention.ms"); }
  [[nodiscard]] std::int64_t local_retention_bytes() const {
    return number("local.retention.bytes");
  }

  // Compaction.
  /// Whether no limit applies to tombstones, so that delete_retention_ms() is INT64_MAX.
  [[nodiscard]] bool keeps_tombstones() const {
    return keeps_tombstones_by_default_ && !is_set_or_inherited("delete.retention.ms");
  }
  [[nodiscard]] std::int64_t delete_retention_ms() const { return number("delete.retention.ms"); }
  [[nodiscard]] std::int64_t min_compaction_lag_ms() const {
    return number("min.compaction.lag.ms");
  }
  [[nodiscard]] std::int64_t max_compaction_lag_ms() const {
    return number("max.compaction.lag.ms");
  }
  [[nodiscard]] double min_cleanable_dirty_ratio() const;

  // Replicas.
  [[nodiscard]] std::int64_t min_insync_replicas() const { return number("min.insync.replicas"); }
  [[nodiscard]] bool unclean_leader_election() const {
    return flag("unclean.leader.election.enable");
  }

  bool operator==(const TopicConfig&) const = default;

 private:
  /// The value that counts, without the blanks around it.
  [[nodiscard]] std::string_view effective(std::string_view name) const;
  [[nodiscard]] std::int64_t number(std::string_view name) const;
  [[nodiscard]] bool flag(std::string_view name) const;
  [[nodiscard]] bool has_policy(std::string_view policy) const;

  Values values_;
  Values inherited_;
  bool keeps_tombstones_by_default_ = false;
};

}  // namespace spool
