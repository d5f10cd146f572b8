#include "engine/sources/files/record_numbers.h"

#include <algorithm>

namespace spool {
namespace {

/// This many records of a source share a seed of the partitioner, and a partition if they lack
/// keys.
constexpr std::int64_t kSeedRun = 4096;
constexpr std::string_view kFilesTopic = "file";

std::size_t partitions_to_use(ResumeFile& file, const TopicProducer& topic) {
  const auto rule = file.pin_rule(topic.name(), {false, topic.info().partitions});
  // On a cluster an interrupted run has left nothing that a rerun must match, unless it wrote to a
  // directory.
  return !file.is_for_cluster() || !file.target().unsaved.empty() ? rule.partitions.size()
                                                                  : topic.partition_count();
}

}  // namespace

RecordNumbers::RecordNumbers(ResumeFile& file, TopicProducer& topic, Processed processed)
    : file_(file),
      topic_(topic),
      processed_(std::move(processed)),
      partitions_(partitions_to_use(file, topic)) {
  std::int32_t source = 0;
  for (const InputProgress::Source& known : file.input().sources) {
    if (known.at.topic != kFilesTopic) {
      ++source;
      continue;
    }
    const auto number = static_cast<std::size_t>(known.at.partition.value());
    sources_.resize(std::max(sources_.size(), number + 1), -1);
    sources_[number] = source++;
  }
}

bool RecordNumbers::is_any_ahead() const {
  for (std::int32_t source = 0; source < std::ssize(file_.input().sources); ++source)
    if (stored_end(source) > file_.source(source).next) return true;
  return false;
}

void RecordNumbers::add(std::int32_t file) {
  const auto number = static_cast<std::size_t>(file);
  sources_.resize(std::max(sources_.size(), number + 1), -1);
  if (sources_[number] >= 0) return;
  sources_[number] = static_cast<std::int32_t>(file_.input().sources.size());
  file_.input().sources.push_back({}).at = {std::string(kFilesTopic), PartitionId(file)};
  file_.restart_source(sources_[number], Offset(0));
}

void RecordNumbers::select(std::int32_t file) {
  selected_ = source_of(file);
  if (processed_) return;
  seed();
  // The round-robin and random partitioners depend on the calls since the seed.
  for (std::int64_t i = 0; i < next().value() % kSeedRun; ++i)
    (void)topic_.partition_for(std::nullopt);
}

Offset RecordNumbers::stored_end(std::int32_t source) const {
  const auto last = processed_ ? processed_(source) : topic_.stored_ahead(source, std::nullopt);
  return last.value_or(Offset(-1)) + 1;
}

bool RecordNumbers::is_ahead(std::int32_t file) {
  return stored_end(source_of(file)) > file_.source(source_of(file)).next;
}

void RecordNumbers::abandon(std::int32_t file) {
  Offset& offset = file_.source(source_of(file)).next;
  offset = std::max(offset, stored_end(source_of(file)));
}

void RecordNumbers::seed() {
  topic_.reseed((static_cast<std::uint64_t>(selected_) << 40) +
                    static_cast<std::uint64_t>(next().value() / kSeedRun),
                partitions_);
}

void RecordNumbers::advance(std::int64_t records) {
  next() = next() + records;
  if (records > 0 && !processed_ && next().value() % kSeedRun == 0) seed();
}

bool RecordNumbers::send(TopicProducer& topic, PartitionId partition, ProducerRecord& record) {
  record.origin = {selected_, next()};
  const bool sent =
      deferred.is_active()
          ? deferred.add(record, std::bind_front(&TopicProducer::send, &topic, partition))
          : topic.send(partition, record);
  advance(1);
  return sent;
}

std::optional<BatchBuilder::Taken> RecordNumbers::send_delimited(
    std::optional<TimestampMs> timestamp, std::string_view text, char delimiter,
    std::size_t value_max) {
  if (deferred.is_active()) return BatchBuilder::Taken{};
  if (partitions_ > 1) {  // The block must end at the next seed.
    std::size_t end = 0;
    for (std::int64_t n = next().value() % kSeedRun; n < kSeedRun && end != text.size(); ++n)
      end = std::min(text.find(delimiter, end), text.size() - 1) + 1;
    text = text.substr(0, end);
  }
  const auto taken =
      topic_.send_delimited(timestamp, text, delimiter, value_max, {selected_, next()});
  if (taken) advance(taken->records);
  return taken;
}

}  // namespace spool
