#include "health/status_topic.h"

#include "backend/partition_reader.h"
#include "backend/producer.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

/// Kafka's minimum. Only closed segments are compacted, and a command that closes one starts the
/// compaction itself, so this is about all that the topic has beyond one report for each job.
constexpr std::string_view kStatusSegmentBytes = "1048576";

struct LastStatusRecord {
  PartitionId partition = {};
  TimestampMs time = TimestampMs(INT64_MIN);
  std::optional<std::string> value = {};
};
using LastStatusRecords = std::map<std::string, LastStatusRecord, std::less<>>;

void take_status_record(const PartitionReader& reader, LastStatusRecords& all) {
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

}  // namespace

Result<std::map<std::string, std::string>> read_status_topic(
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
    if (reader.fetcher->log_start >= reader.end) continue;
    TRY(reader.open(reader.fetcher->log_start, Access::kScan, 1));
    for (;;) {
      TRY_ASSIGN(const bool more, reader.next());
      if (!more) break;
      const auto& key = reader.record().key;
      if (key && (!only || *key == *only)) take_status_record(reader, all);
    }
  }
  for (auto& [name, last] : all)
    if (last.value) out.emplace_hint(out.end(), name, std::move(*last.value));
  return out;
}

Result<void> store_job_report(Backend& backend, const std::string& name, JobReport report,
                              std::optional<JobReport>& earlier) {
  if (report.needs_earlier() && !earlier) {
    TRY_ASSIGN(const auto stored, read_status_topic(backend, Reporter(), name));
    if (!stored.empty())
      if (auto parsed = JobReport::parse(stored.begin()->second)) earlier = std::move(*parsed);
  }
  report.carry_over(earlier);
  ProducerOptions options;
  options.partitioner = PartitionerKind::kMurmur2;  // whatever the client properties say
  options.new_topic.config.keep("cleanup.policy", "compact");
  options.new_topic.config.keep("segment.bytes", kStatusSegmentBytes);
  TRY_ASSIGN(const auto producer, backend.producer(options));
  TRY_ASSIGN(TopicProducer* const topic, producer->open_topic(kStatusTopic));
  const std::string json = report.json();
  const ProducerRecord record{report.time, name, json, {}};
  TRY_ASSIGN(const PartitionId partition, topic->assign(record, std::nullopt, {}));
  (void)topic->send(partition, record);  // finish() has the error
  TRY(producer->finish());
  earlier = std::move(report);
  (void)producer->close();  // its error loses no record
  return {};
}

}  // namespace spool
