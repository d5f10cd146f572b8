#include "engine/health/status_topic.h"

#include <algorithm>

#include "backend/partition_reader.h"
#include "backend/producer.h"
#include "store/internal_topics.h"
#include "store/store.h"

namespace spool {
namespace {

/// This is Kafka's minimum. Only closed segments are compacted, and a command that closes one
/// starts the compaction itself, so this is about all that the topic has beyond one report for each
/// job.
constexpr std::string_view kStatusSegmentBytes = "1048576";
/// The search for one job's report reads so many offsets at the end, and then ever more before
/// them.
constexpr std::int64_t kFirstSearchOffsets = 32;
constexpr std::int64_t kSearchGrowth = 8;

struct LastStatusRecord {
  PartitionId partition = {};
  TimestampMs time = TimestampMs(INT64_MIN);
  std::optional<std::string> value = {};
};
using LastStatusRecords = std::map<std::string, LastStatusRecord, std::less<>>;

void remember_status_record(const PartitionReader& reader, LastStatusRecords& all) {
  const RecordView& record = reader.record();
  auto found = all.find(*record.key);
  if (found == all.end()) found = all.try_emplace(std::string(*record.key)).first;
  LastStatusRecord& last = found->second;
  // A key is in several partitions only if somebody has added some to the topic.
  if (last.partition != reader.at().partition && record.timestamp < last.time) return;
  last.partition = reader.at().partition;
  last.time = record.timestamp;
  last.value = record.value;
}

/// Reads a partition up to `reader.end`. With `only`, it searches backwards for that key alone.
Result<void> read_status_partition(PartitionReader& reader, const std::optional<std::string>& only,
                                   LastStatusRecords& all) {
  const Offset log_start = reader.fetcher->log_start;
  for (std::int64_t offsets = only ? kFirstSearchOffsets : reader.end - log_start;
       log_start < reader.end; offsets *= kSearchGrowth) {
    const Offset from = reader.end - std::min(offsets, reader.end - log_start);
    TRY(reader.open(from, Access::kScan, 1));
    bool is_found = false;
    for (;;) {
      TRY_ASSIGN(const bool more, reader.next());
      if (!more) break;
      const auto& key = reader.record().key;
      if (!key || (only && *key != *only)) continue;
      remember_status_record(reader, all);
      is_found = true;
    }
    if (is_found || from == log_start) break;
    reader.close();
    reader.end = from;
  }
  return {};
}

Result<std::map<std::string, std::string>> read_last_values(
    Backend& backend, const Reporter& reporter, const std::optional<std::string>& only) {
  std::map<std::string, std::string> out;
  // One damaged batch must not hide every job, and each job replaces its report anyway.
  TRY_ASSIGN(
      const auto consumer,
      backend.consumer({.skip_damaged = backend.store() != nullptr,
                        .record_headers = false,
                        .reporter = reporter,
                        .on_damage = [&](const std::string& what) { reporter.warning(what); }}));
  const auto topic = consumer->find_topic(std::string(kStatusTopic));
  if (!topic && topic.error().code == Errc::kNotFound) return out;
  TRY(topic);
  TRY(consumer->subscribe(*topic, topic->partitions));
  LastStatusRecords all;
  for (const PartitionId partition : topic->partitions) {
    PartitionReader reader(*consumer, *topic, partition);
    TRY(consumer->load_offsets({reader.fetcher.get()}, {}));
    reader.end = reader.fetcher->last_stable;
    TRY(read_status_partition(reader, only, all));
  }
  for (auto& [name, last] : all)
    if (last.value) out.emplace_hint(out.end(), name, std::move(*last.value));
  return out;
}

/// Returns nullopt if the job has no valid report.
Result<std::optional<JobReport>> read_job_report(Backend& backend, const std::string& name) {
  TRY_ASSIGN(const auto stored, read_last_values(backend, Reporter(), name));
  if (stored.empty()) return std::nullopt;
  auto parsed = JobReport::parse(stored.begin()->second);
  return parsed ? std::optional(std::move(*parsed)) : std::nullopt;
}

/// A restore or a joining node treats a directory as new only until it has a topic.
Result<void> check_has_topics(Store& store) {
  if (store.find_topic(std::string(kStatusTopic))) return {};
  TRY_ASSIGN(const auto topics, store.list_topics());
  if (std::ranges::any_of(topics, [](const TopicInfo& t) { return !is_internal_topic(t.name); }))
    return {};
  return fail(Errc::kNotFound, "the directory has no topics yet");
}

/// Some hosted clusters refuse any small segment.bytes, or that config altogether.
Result<TopicProducer*> open_status_topic(Producer& producer) {
  TopicSpec least;
  least.config.keep("cleanup.policy", "compact");
  TopicSpec preferred = least;
  preferred.config.keep("segment.bytes", kStatusSegmentBytes);
  auto topic = producer.find_or_create(std::string(kStatusTopic), preferred);
  if (!topic && refuses_topic(topic.error()))
    topic = producer.find_or_create(std::string(kStatusTopic), least);
  TRY(topic);
  return producer.open_topic(*topic);
}

}  // namespace

Result<std::map<std::string, std::string>> read_status_topic(Backend& backend,
                                                             const Reporter& reporter) {
  return read_last_values(backend, reporter, std::nullopt);
}

Result<void> store_job_report(Backend& backend, const std::string& name, JobReport report,
                              std::optional<JobReport>& earlier) {
  if (Store* const store = backend.store()) TRY(check_has_topics(*store));
  if (!earlier) {
    auto stored = read_job_report(backend, name);
    // A user who may only write to the topic can still report a run that has results.
    const bool can_do_without =
        !stored && stored.error().code == Errc::kDenied && report.last_result;
    if (!can_do_without) {
      TRY_ASSIGN(earlier, std::move(stored));
    }
  }
  report.carry_over(earlier);
  ProducerOptions options;
  options.partitioner = PartitionerKind::kMurmur2;  // Client properties must not change it.
  TRY_ASSIGN(const auto producer, backend.producer(options));
  TRY_ASSIGN(TopicProducer* const topic, open_status_topic(*producer));
  const std::string json = report.json();
  const ProducerRecord record{report.time, name, json, {}};
  TRY_ASSIGN(const PartitionId partition, topic->assign(record, std::nullopt, {}));
  (void)topic->send(partition, record);  // finish() returns any error.
  TRY(producer->finish());
  earlier = std::move(report);
  (void)producer->close();  // An error here loses no record.
  return {};
}

}  // namespace spool
