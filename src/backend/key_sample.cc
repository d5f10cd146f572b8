#include "backend/key_sample.h"

#include <list>
#include <set>

#include "backend/partition_reader.h"
#include "base/clock.h"
#include "store/partitioner.h"

namespace spool {
namespace {

// The partitions share these two limits.
constexpr std::int64_t kSampledRecordsMax = 4096;
constexpr std::int64_t kSampledBytesMax = 2 << 20;
/// Each partition's share covers so many offsets, because transaction markers take some.
constexpr std::int64_t kSampledOffsetsMin = 8;
constexpr std::size_t kCrc32KeysMin = 10;

/// The newest keys of one topic. Call its functions in the order in which they are declared.
class KeySample {
 public:
  /// Adds the fetchers of the partitions to `logs`, whose offsets the caller then loads.
  KeySample(Consumer& consumer, const TopicInfo& topic, std::vector<Fetcher*>& logs)
      : name(topic.name), partitions_(topic.partitions) {
    for (const PartitionId partition : partitions_)
      logs.push_back(readers_.emplace_back(consumer, topic, partition).fetcher.get());
  }

  /// Chooses the ranges to read, and announces the first, which rules out most topics.
  void plan() {
    const auto share = std::max(kSampledRecordsMax / std::ssize(readers_), kSampledOffsetsMin);
    for (PartitionReader& r : readers_) {
      r.end = r.fetcher->high_watermark;
      r.start = std::max({r.fetcher->log_start, r.fetcher->local_start, r.end - share});
    }
    readers_.remove_if([](const auto& r) { return !r.fetcher->available || r.start >= r.end; });
    if (readers_.empty()) return;
    bytes_each_ = kSampledBytesMax / std::ssize(readers_);
    readers_.front().expect(Access::kScan);
  }

  void read_first() {
    if (!readers_.empty()) read_next();
  }

  /// Announces the other ranges, so that they share their fetches.
  void expect_rest() {
    for (PartitionReader& r : readers_)
      r.expect(Access::kScan);
  }

  [[nodiscard]] bool shows_crc32() {
    while (!readers_.empty())
      read_next();
    return only_crc32_.size() >= kCrc32KeysMin;
  }

  const std::string& name;

 private:
  /// Reads one partition. A key that crc32 does not explain ends the whole sample.
  void read_next() {
    PartitionReader& reader = readers_.front();
    bool is_explained = true;
    if (reader.open(reader.start, Access::kScan, 1)) {
      while (is_explained && reader.next().value_or(false)) {
        is_explained = add(reader.record().key.value_or(""), reader.at().partition);
        if (reader.between_batches() && reader.bytes() >= bytes_each_) break;
      }
      reader.close();
    }
    readers_.pop_front();
    if (is_explained) return;
    readers_.clear();
    only_crc32_.clear();
  }

  [[nodiscard]] bool add(std::string_view key, PartitionId partition) {
    const auto fits = [&](PartitionerKind kind) {
      const auto count = static_cast<std::int32_t>(partitions_.size());
      return partitions_[static_cast<std::size_t>(partition_by_hash(kind, key, count))] ==
             partition;
    };
    if (key.empty()) return true;  // crc32 puts it anywhere.
    if (!fits(PartitionerKind::kCrc32)) return false;
    if (!fits(PartitionerKind::kMurmur2)) only_crc32_.insert(murmur2(key));
    return true;
  }

  const std::vector<PartitionId>& partitions_;
  std::list<PartitionReader> readers_;  ///< These partitions are still to be read.
  std::int64_t bytes_each_ = 0;
  std::set<std::uint32_t> only_crc32_;  ///< By hash, because keys may be large.
};

}  // namespace

std::map<std::string, bool> sample_topics(Backend& backend, std::span<const TopicInfo> topics) {
  const std::int64_t deadline_ms = steady_ms() + kKeySampleMs;
  const auto consumer = backend.consumer({.read_committed = false,
                                          .record_headers = false,
                                          .few_records = true,
                                          .timeout_ms = kKeySampleMs});
  if (!consumer) return {};
  std::vector<std::string> names;
  for (const TopicInfo& topic : topics)
    names.push_back(topic.name);
  (void)(*consumer)->find_topics(names);  // One request finds the leaders of all.
  std::list<KeySample> samples;
  std::vector<Fetcher*> logs;
  for (const TopicInfo& topic : topics)
    samples.emplace_back(**consumer, topic, logs);
  if (!(*consumer)->load_offsets(logs, {.may_defer = true})) return {};
  for (const auto step : {&KeySample::plan, &KeySample::read_first, &KeySample::expect_rest})
    for (KeySample& sample : samples)
      (sample.*step)();

  std::map<std::string, bool> verdicts;
  for (KeySample& sample : samples) {
    const bool is_crc32 = sample.shows_crc32();
    if (is_crc32 || steady_ms() < deadline_ms) verdicts[sample.name] = is_crc32;
  }
  return verdicts;
}

bool has_crc32_keys(Backend& backend, const TopicInfo& topic) {
  return sample_topics(backend, {&topic, 1})[topic.name];
}

}  // namespace spool
