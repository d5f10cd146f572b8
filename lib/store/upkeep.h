#pragma once
/// Upkeep of a topic by its configs: retention, compaction, or both.

#include <optional>
#include <string>

#include "base/result.h"
#include "log/compaction/compact.h"
#include "log/deletion/retention.h"
#include "store/store.h"

namespace spool {

[[nodiscard]] CompactRules compact_rules(const TopicInfo& topic);

/// Kafka's default retention.ms, a week. spool's is -1.
inline constexpr std::int64_t kKafkaRetentionMs = 604'800'000;

/// The retention.ms that applies, or -1.
[[nodiscard]] std::int64_t age_limit(const TopicConfig& config);

/// Without a broker, a new retention.bytes applies at once, to without_age_limit() of each
/// partition. An age limit does not, so that a mistyped one can be undone.
[[nodiscard]] bool alter_applies_size(const TopicConfig& before, const TopicConfig& after);
[[nodiscard]] PartitionPlace without_age_limit(PartitionPlace place);

/// Whether nobody can tell when records of a broker's topic are too old: its configs do not say it,
/// and what the broker itself was told is not known. Then they stay.
[[nodiscard]] bool retention_unknown(const TopicInfo& topic);

/// The place of a partition with the rules that hold when somebody asks for upkeep: those of a
/// broker's topic too, where its metadata log says them.
[[nodiscard]] PartitionPlace upkeep_place(Store& store, const TopicInfo& topic,
                                          PartitionId partition);

/// Errc::kConflict where the configs of a topic are not known, so that nothing of it may go.
[[nodiscard]] Result<void> may_keep_up(const TopicInfo& topic);

/// `TOPIC-P/spool.upkeep`: why the last compaction that nobody watched came to nothing:
///
///   spool upkeep 1
///   SENTENCE
///   xxh3 HEX
///
/// The next one that goes through removes it.
inline constexpr const char* kUpkeepFile = "spool.upkeep";

/// Empty: nothing went wrong. Durable on return.
[[nodiscard]] Result<void> leave_upkeep_failure(const LogEnv& env, const PartitionPlace& place,
                                                const std::string& sentence);
/// What was left; nullopt where nothing was, or it does not read.
[[nodiscard]] std::optional<std::string> upkeep_failure(Fs& fs, const std::string& dir);
/// Passes that, if there is any, to env.reporter.
void report_upkeep_failure(const LogEnv& env, const PartitionPlace& place);

}  // namespace spool
