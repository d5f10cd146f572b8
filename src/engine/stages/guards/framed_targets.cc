#include "engine/stages/guards/framed_targets.h"

#include <algorithm>
#include <list>
#include <map>

#include <fmt/format.h>

#include "backend/partition_reader.h"
#include "base/job_fault.h"
#include "format/confluent_frame.h"

namespace spool {
namespace {

constexpr std::int64_t kNewestValueWaitMs = 5000;
/// So many offsets are read at the end of a partition, because markers and tombstones take some.
constexpr std::int64_t kNewestValueOffsets = 32;

/// Of the last values of all partitions, it takes the one with the latest timestamp. It passes over
/// what it cannot read.
bool newest_value_is_framed(Backend& backend, const TopicInfo& topic) {
  const auto consumer = backend.consumer({.few_records = true, .timeout_ms = kNewestValueWaitMs});
  if (!consumer) return false;
  std::list<PartitionReader> readers;
  std::vector<Fetcher*> logs;
  for (const PartitionId partition : topic.partitions)
    logs.push_back(readers.emplace_back(**consumer, topic, partition).fetcher.get());
  if (!(*consumer)->load_offsets(logs, {.last_stable = true, .may_defer = true})) return false;
  for (PartitionReader& r : readers) {
    r.end = r.fetcher->last_stable;
    r.start = std::max(r.fetcher->log_start, r.end - kNewestValueOffsets);
  }
  readers.remove_if([](const auto& r) { return !r.fetcher->available || r.start >= r.end; });
  for (PartitionReader& r : readers)
    r.expect(Access::kScan);

  using Finding = std::optional<std::pair<TimestampMs, bool>>;
  Finding newest;
  for (PartitionReader& r : readers) {
    if (!r.open(r.start, Access::kScan, 1)) continue;
    Finding last;
    while (r.next().value_or(false))
      if (const RecordView& record = r.record(); record.value)
        last = {record.timestamp,
                schema::is_framed(*record.headers, schema::kValueSchemaIdHeader, *record.value)};
    r.close();
    newest = std::max(newest, last);
  }
  return newest && newest->second;
}

}  // namespace

void guard_framed_targets(RunnerOptions& rules, Backend& target) {
  const JobOptions& options = rules.options;
  const bool makes_values = options.has_command() || options.jq || options.aggregate;
  if (!rules.decodes_values || !options.to || !makes_values || rules.encoder) return;
  rules.on_shaped =
      [&target, others = std::move(rules.on_shaped), is_framed = std::map<std::string, bool>()](
          const ProducerRecord& result, const TopicInfo& topic) mutable -> Result<void> {
    if (others) TRY(others(result, topic));
    // A command may encode values by itself. A header may just be inherited, so it does not count.
    if (!result.value || schema::is_framed({}, {}, *result.value)) return {};
    const auto [known, is_new] = is_framed.try_emplace(topic.name);
    if (is_new) known->second = newest_value_is_framed(target, topic);
    if (!known->second) return {};
    return fail(job_fault(
        fmt::format("the values of '{}' have a schema registry's framing, so its consumers could "
                    "not decode an unencoded result",
                    topic.name),
        {"to encode the results, add --to-value-schema SCHEMA",
         "to store them as they are, choose another topic"}));
  };
}

}  // namespace spool
