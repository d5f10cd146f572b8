// The documentation and classification of every topic and broker config. A config either takes
// effect or its text starts with "No effect: ", which makes spool warn wherever it is set.
// tests/lint/configs.sh checks that against the code that reads each config.

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "broker/config/broker_config.h"

namespace spool::broker {

namespace {

using Text = std::pair<std::string_view, std::string_view>;

constexpr std::array kTexts = std::to_array<Text>({
    {"cleanup.policy",
     "delete removes old segments; compact keeps the latest record for each key."},
    {"compression.gzip.level", "The gzip level to use when the broker compresses batches."},
    {"compression.lz4.level", "The LZ4 level to use when the broker compresses batches."},
    {"compression.type",
     "The codec of stored batches; producer keeps the codec that the producer used."},
    {"compression.zstd.level", "The Zstandard level to use when the broker compresses batches."},
    {"delete.retention.ms", "How long a compacted topic retains tombstones."},
    {"file.delete.delay.ms", "No effect: files are deleted at once, and open readers can finish."},
    {"flush.messages", "Sync the log after this many records, in addition to the syncs for acks."},
    {"flush.ms", "Sync the log after this much time, in addition to the syncs for acks."},
    {"follower.replication.throttled.replicas",
     "Followers whose catch-up is throttled, as PARTITION:BROKER or *."},
    {"index.interval.bytes", "Approximate number of log bytes per index entry."},
    {"leader.replication.throttled.replicas",
     "Leaders that throttle followers outside the ISR, as PARTITION:BROKER or *."},
    {"local.retention.bytes",
     "The size above which offloaded segments leave the local disk; -2: retention.bytes."},
    {"local.retention.ms",
     "The age at which offloaded segments leave the local disk; -2: retention.ms."},
    {"max.compaction.lag.ms", "Maximum time that a record stays uncompacted."},
    {"max.message.bytes", "Maximum size of a record batch, after compression."},
    {"message.timestamp.after.max.ms",
     "How much later than the broker's clock a timestamp may be."},
    {"message.timestamp.before.max.ms",
     "How much earlier than the broker's clock a timestamp may be."},
    {"message.timestamp.type",
     "CreateTime keeps the producer's timestamp; LogAppendTime uses the broker's."},
    {"min.cleanable.dirty.ratio",
     "Fraction of the log that must be uncompacted before compaction runs."},
    {"min.compaction.lag.ms", "Minimum time that a record stays uncompacted."},
    {"min.insync.replicas", "Minimum ISR size for a write with acks=all."},
    {"preallocate", "No effect: segment files grow as records are appended."},
    {"remote.log.copy.disable", "Stops uploads; offloaded segments stay readable."},
    {"remote.log.delete.on.disable",
     "Allows turning off remote.storage.enable, which deletes the offloaded segments."},
    {"remote.storage.enable",
     "Offloads closed segments to the remote storage that 'spool topics tier' sets."},
    {"retention.bytes",
     "Partition size above which the oldest segments are deleted; -1: no limit."},
    {"retention.ms", "Age at which segments are deleted; -1: no limit."},
    {"segment.bytes", "Size at which the active segment is rolled."},
    {"segment.index.bytes", "Index size at which the active segment is rolled."},
    {"segment.jitter.ms", "No effect: segments are rolled without jitter."},
    {"segment.ms", "Age after which the next append rolls the active segment."},
    {"unclean.leader.election.enable",
     "Allow a replica outside the ISR to become leader, at the risk of losing records."},
    {"auto.create.topics.enable", "Create a missing topic when a client requests it."},
    {"broker.rack", "The rack of this broker, for clients and for replica placement."},
    {"connections.max.idle.ms", "Close connections that are idle for this long."},
    {"default.replication.factor", "Default replication factor of new topics."},
    {"delete.topic.enable", "Let clients delete topics."},
    {"fetch.max.bytes",
     "Maximum size of a fetch response; a larger first batch is still returned."},
    {"follower.replication.throttled.rate",
     "Bytes per second that throttled replicas on this broker may fetch."},
    {"group.consumer.assignors", "Server-side assignors; the first is the default."},
    {"group.consumer.heartbeat.interval.ms",
     "Heartbeat interval of members with group.protocol=consumer."},
    {"group.consumer.max.heartbeat.interval.ms", "Maximum of consumer.heartbeat.interval.ms."},
    {"group.consumer.max.session.timeout.ms", "Maximum of consumer.session.timeout.ms."},
    {"group.consumer.max.size", "Maximum number of members in a group with the consumer protocol."},
    {"group.consumer.migration.policy",
     "Directions in which a group with members may change its protocol."},
    {"group.consumer.min.heartbeat.interval.ms", "Minimum of consumer.heartbeat.interval.ms."},
    {"group.consumer.min.session.timeout.ms", "Minimum of consumer.session.timeout.ms."},
    {"group.consumer.regex.refresh.interval.ms",
     "How often regex subscriptions are resolved again."},
    {"group.consumer.session.timeout.ms",
     "Session timeout of members with group.protocol=consumer."},
    {"group.coordinator.rebalance.protocols",
     "Enabled group protocols; classic is always enabled."},
    {"group.initial.rebalance.delay.ms",
     "How long a new group waits for more members before its first rebalance."},
    {"group.max.session.timeout.ms", "Maximum session timeout of a group member."},
    {"group.max.size", "Maximum number of members in a group."},
    {"group.min.session.timeout.ms", "Minimum session timeout of a group member."},
    {"leader.replication.throttled.rate",
     "Bytes per second that this broker may send to throttled replicas."},
    {"log.cleaner.backoff.ms", "How long the log cleaner waits before it checks again."},
    {"log.cleaner.dedupe.buffer.size", "Memory for the keys of one log cleaner pass."},
    {"log.cleaner.enable", "Run the log cleaner on compacted topics."},
    {"log.cleaner.io.max.bytes.per.second", "Maximum read rate of the log cleaner."},
    {"log.retention.check.interval.ms", "How often to check for expired segments."},
    {"log.scrub.bytes.per.second",
     "Read rate at which a cluster node verifies its logs; 0: never."},
    {"log.scrub.interval.ms", "Minimum pause between two verifications of all logs."},
    {"log.stall.timeout.ms", "Time after which a disk that does not answer counts as failed."},
    {"max.connections", "Maximum number of client connections."},
    {"max.connections.per.ip", "Maximum number of connections from one IP address."},
    {"max.connections.per.ip.overrides", "Limits for single addresses, as IP_ADDRESS:COUNT."},
    {"num.partitions", "Default number of partitions of new topics."},
    {"offset.metadata.max.bytes", "Maximum size of the metadata in an offset commit."},
    {"offsets.retention.check.interval.ms", "How often to check for expired offsets."},
    {"offsets.retention.minutes", "How long to retain the offsets of an empty group."},
    {"offsets.topic.num.partitions", "Fixed: number of partitions of __consumer_offsets."},
    {"offsets.topic.replication.factor",
     "Replication factor that __consumer_offsets is created with."},
    {"quota.window.num", "Number of windows over which byte rates are measured for quotas."},
    {"quota.window.size.seconds", "Length of a quota window."},
    {"socket.request.max.bytes", "Maximum size of a request."},
    {"transaction.state.log.min.isr",
     "min.insync.replicas that __transaction_state is created with."},
    {"transaction.state.log.num.partitions", "Fixed: number of partitions of __transaction_state."},
    {"transaction.state.log.replication.factor",
     "Replication factor that __transaction_state is created with."},
    {"transaction.max.timeout.ms", "Maximum transaction timeout that a producer may request."},
    {"transactional.id.expiration.ms", "Expire transactional ids that are unused for this long."},
});

}  // namespace

std::string_view config_text(std::string_view name) {
  const auto at = std::ranges::find(kTexts, name, &Text::first);
  if (at != kTexts.end()) return at->second;
  const BrokerConfigDef* def = find_broker_config(name);
  return def != nullptr && !def->topic.empty() ? config_text(def->topic) : std::string_view();
}

std::string_view no_effect_reason(std::string_view name) {
  constexpr std::string_view kNoEffect = "No effect: ";
  const std::string_view text = config_text(name);
  if (!text.starts_with(kNoEffect)) return {};
  return text.substr(kNoEffect.size(), text.size() - kNoEffect.size() - 1);  // without the period
}

std::vector<std::string> no_effect_warnings(const TopicConfig& config, bool tiered) {
  std::vector<std::string> out;
  for (const auto& entry : config.values())
    if (const std::string_view reason = no_effect_reason(entry.first); !reason.empty())
      out.push_back(fmt::format("config '{}' has no effect in spool: {}", entry.first, reason));
  for (const char* name : {"local.retention.bytes", "local.retention.ms"})
    if (config.is_set(name) && !tiered)
      out.push_back(
          fmt::format("config '{}' has no effect without remote.storage.enable=true", name));
  return out;
}

}  // namespace spool::broker
