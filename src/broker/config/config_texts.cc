// What configs are for, as clients are told who ask for it.

#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/broker_config.h"

namespace spool::broker {

namespace {

using Text = std::pair<std::string_view, std::string_view>;

constexpr std::array kTexts = std::to_array<Text>({
    {"cleanup.policy", "delete: old segments go; compact: the newest record of each key stays."},
    {"compression.gzip.level", "Level of gzip, where the broker compresses."},
    {"compression.lz4.level", "Level of LZ4, where the broker compresses."},
    {"compression.type", "How batches are kept; producer: as they were sent."},
    {"compression.zstd.level", "Level of Zstandard, where the broker compresses."},
    {"delete.retention.ms", "How long a compacted log keeps the removal of a key."},
    {"file.delete.delay.ms", "Files go at once here; a reader keeps those that it has open."},
    {"flush.messages", "Records after which the log is synced, beside what acks ask for."},
    {"flush.ms", "Time after which the log is synced, beside what acks ask for."},
    {"follower.replication.throttled.replicas",
     "Whether a replica that lacks records may lead where no other can."},
    {"index.interval.bytes", "About so many bytes of the log have one index entry."},
    {"leader.replication.throttled.replicas", "Matters only with several brokers."},
    {"local.retention.bytes", "Matters only with tiered storage."},
    {"local.retention.ms", "Matters only with tiered storage."},
    {"max.compaction.lag.ms", "A record is compacted after this time at the latest."},
    {"max.message.bytes", "Longest batch, as it was compressed."},
    {"message.timestamp.after.max.ms", "How far a record's time may be ahead of the clock."},
    {"message.timestamp.before.max.ms", "How far a record's time may be behind the clock."},
    {"message.timestamp.type", "CreateTime: the producer's; LogAppendTime: the broker's."},
    {"min.cleanable.dirty.ratio", "Part of the log that is not compacted before it is again."},
    {"min.compaction.lag.ms", "A record stays uncompacted at least so long."},
    {"min.insync.replicas", "Replicas that acks=all needs."},
    {"preallocate", "Without effect: files grow with their records."},
    {"remote.log.copy.disable", "Matters only with tiered storage."},
    {"remote.log.delete.on.disable", "Matters only with tiered storage."},
    {"remote.storage.enable", "There is no tiered storage."},
    {"retention.bytes", "Size of a partition above which its oldest segments go; -1: none."},
    {"retention.ms", "Age at which segments go; -1: never."},
    {"segment.bytes", "Size at which a segment ends."},
    {"segment.index.bytes", "Size of an index at which its segment ends."},
    {"segment.jitter.ms", "Without effect: segments end when they are due."},
    {"segment.ms", "Age at which a segment ends, with the next record."},
    {"unclean.leader.election.enable", "Matters only with several brokers."},
    {"auto.create.topics.enable", "Make a topic that a client asks for."},
    {"connections.max.idle.ms", "A connection without a request for so long is closed."},
    {"default.replication.factor", "Replicas of a topic that does not say how many."},
    {"delete.topic.enable", "Let clients delete topics."},
    {"fetch.max.bytes", "Most bytes of a reply to one fetch, but for a batch that is longer."},
    {"group.initial.rebalance.delay.ms", "Wait for more members before a new group begins."},
    {"group.max.session.timeout.ms", "Longest session that a member may ask for."},
    {"group.max.size", "Most members of a group."},
    {"group.min.session.timeout.ms", "Shortest session that a member may ask for."},
    {"log.cleaner.dedupe.buffer.size", "Memory for the keys of one pass of a compaction."},
    {"log.cleaner.enable", "Compact topics that say so."},
    {"log.cleaner.io.max.bytes.per.second", "How fast a compaction may read."},
    {"log.retention.check.interval.ms", "How often old segments are looked for."},
    {"max.connections", "Most connections at a time."},
    {"num.partitions", "Partitions of a topic where nobody says how many."},
    {"offset.metadata.max.bytes", "Longest text beside a committed offset."},
    {"offsets.retention.check.interval.ms", "How often forgotten offsets are looked for."},
    {"offsets.retention.minutes", "How long offsets stay of a group that has no members."},
    {"offsets.topic.num.partitions", "Partitions of the topic that keeps offsets."},
    {"offsets.topic.replication.factor", "There is one broker."},
    {"socket.request.max.bytes", "Longest request."},
    {"transaction.state.log.min.isr", "There is one broker."},
    {"transaction.state.log.replication.factor", "There is one broker."},
    {"transaction.max.timeout.ms", "Longest time-out that a transaction may ask for."},
    {"transactional.id.expiration.ms", "An id that nobody uses for so long is forgotten."},
});

}  // namespace

std::string_view config_text(std::string_view name) {
  const auto at = std::ranges::find(kTexts, name, &Text::first);
  if (at != kTexts.end()) return at->second;
  const BrokerConfigDef* def = find_broker_config(name);
  return def != nullptr && !def->topic.empty() ? config_text(def->topic) : std::string_view();
}

}  // namespace spool::broker
