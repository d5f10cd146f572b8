// What configs are for, as clients are told who ask for it.

#include <algorithm>
#include <array>
#include <utility>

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
    {"follower.replication.throttled.replicas", "No effect: replication is not throttled."},
    {"index.interval.bytes", "Approximate number of log bytes per index entry."},
    {"leader.replication.throttled.replicas", "No effect: replication is not throttled."},
    {"local.retention.bytes", "No effect: tiered storage is not supported."},
    {"local.retention.ms", "No effect: tiered storage is not supported."},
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
    {"remote.log.copy.disable", "No effect: tiered storage is not supported."},
    {"remote.log.delete.on.disable", "No effect: tiered storage is not supported."},
    {"remote.storage.enable", "Tiered storage is not supported."},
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
    {"connections.max.idle.ms", "Close connections that are idle for this long."},
    {"default.replication.factor", "Default replication factor of new topics."},
    {"delete.topic.enable", "Let clients delete topics."},
    {"fetch.max.bytes",
     "Maximum size of a fetch response; a larger first batch is still returned."},
    {"group.initial.rebalance.delay.ms",
     "How long a new group waits for more members before its first rebalance."},
    {"group.max.session.timeout.ms", "Maximum session timeout of a group member."},
    {"group.max.size", "Maximum number of members in a group."},
    {"group.min.session.timeout.ms", "Minimum session timeout of a group member."},
    {"log.cleaner.dedupe.buffer.size", "Memory for the keys of one log cleaner pass."},
    {"log.cleaner.enable", "Run the log cleaner on compacted topics."},
    {"log.cleaner.io.max.bytes.per.second", "Maximum read rate of the log cleaner."},
    {"log.retention.check.interval.ms", "How often to check for expired segments."},
    {"max.connections", "Maximum number of client connections."},
    {"num.partitions", "Default number of partitions of new topics."},
    {"offset.metadata.max.bytes", "Maximum size of the metadata in an offset commit."},
    {"offsets.retention.check.interval.ms", "How often to check for expired offsets."},
    {"offsets.retention.minutes", "How long to retain the offsets of an empty group."},
    {"offsets.topic.num.partitions", "Number of partitions of __consumer_offsets."},
    {"offsets.topic.replication.factor", "Fixed; the topic uses the broker's defaults."},
    {"quota.window.num", "Number of windows over which byte rates are measured for quotas."},
    {"quota.window.size.seconds", "Length of a quota window."},
    {"socket.request.max.bytes", "Maximum size of a request."},
    {"transaction.state.log.min.isr", "Fixed; the topic uses the broker's defaults."},
    {"transaction.state.log.num.partitions", "Number of partitions of __transaction_state."},
    {"transaction.state.log.replication.factor", "Fixed; the topic uses the broker's defaults."},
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

}  // namespace spool::broker
