#include "backend/key_sample.h"

#include <cmath>
#include <list>
#include <set>

#include "backend/partition_reader.h"
#include "store/partitioner.h"

namespace spool {
namespace {

constexpr std::size_t kSampledPartitionsMax = 32;
// For each end of the log, over all partitions.
constexpr std::int64_t kSampledRecordsMax = 4096;
constexpr std::int64_t kSampledBytesMax = 2 << 20;
constexpr std::size_t kCrc32KeysMin = 10;

class KeySample {
 public:
  explicit KeySample(const TopicInfo& topic) : partitions_(topic.partitions) {}

  /// Reads the share of one of `readers` partitions.
  void read(PartitionReader& reader, std::int64_t readers) {
    const std::int64_t bytes_end = reader.bytes() + kSampledBytesMax / readers;
    if (!reader.open(reader.start, Access::kScan, 1)) return;
    for (auto left = kSampledRecordsMax / readers; left > 0 && reader.next().value_or(false);
         --left) {
      add(reader.record().key.value_or(""), reader.at().partition);
      if (reader.between_batches() && reader.bytes() >= bytes_end) break;
    }
    reader.close();
  }

  /// Of the keys that are misplaced for another reason, such as added partitions, one in each
  /// partition count fits crc32 by chance. The count must exceed that by three standard deviations.
  [[nodiscard]] bool shows_crc32() const {
    const double chance = 1 / static_cast<double>(partitions_.size());
    const double expected = chance * static_cast<double>(misplaced_.size());
    return crc32_.size() >= kCrc32KeysMin &&
           static_cast<double>(crc32_.size()) > expected + 3 * std::sqrt(expected * (1 - chance));
  }

 private:
  void add(std::string_view key, PartitionId partition) {
    const auto fits = [&](PartitionerKind kind) {
      Partitioner partitioner(kind, static_cast<std::int32_t>(partitions_.size()), 0);
      return partitions_[static_cast<std::size_t>(partitioner.choose(key).value())] == partition;
    };
    if (key.empty() || fits(PartitionerKind::kMurmur2)) return;
    misplaced_.emplace(murmur2(key), partition);
    if (fits(PartitionerKind::kCrc32)) crc32_.insert(murmur2(key));
  }

  const std::vector<PartitionId>& partitions_;
  // By hash, because keys may be large.
  std::set<std::pair<std::uint32_t, PartitionId>> misplaced_;
  std::set<std::uint32_t> crc32_;
};

}  // namespace

bool has_crc32_keys(Backend& backend, const TopicInfo& topic) {
  const auto consumer = backend.consumer({.read_committed = false,
                                          .record_headers = false,
                                          .few_records = true,
                                          .timeout_ms = kKeySampleMs});
  if (!consumer) return false;
  constexpr std::size_t kListedMax = 8 * kSampledPartitionsMax;
  std::list<PartitionReader> readers;
  std::vector<Fetcher*> logs;
  for (const PartitionId partition : topic.partitions)
    if (logs.size() < kListedMax)
      logs.push_back(readers.emplace_back(**consumer, topic, partition).fetcher.get());
  if (!(*consumer)->load_offsets(logs, {.may_defer = true})) return false;
  for (PartitionReader& r : readers) {
    r.start = std::max(r.fetcher->log_start, r.fetcher->local_start);
    r.end = r.fetcher->high_watermark;
  }
  readers.remove_if([](const auto& r) { return !r.fetcher->available || r.start >= r.end; });
  while (readers.size() > kSampledPartitionsMax)
    readers.pop_back();

  KeySample sample(topic);
  const auto read_all = [&] {
    for (PartitionReader& r : readers)
      r.expect(Access::kScan);
    for (PartitionReader& r : readers)
      sample.read(r, std::ssize(readers));
  };
  read_all();
  for (PartitionReader& r : readers)
    r.start = std::max(r.position(), r.end - kSampledRecordsMax / std::ssize(readers));
  read_all();
  return sample.shows_crc32();
}

}  // namespace spool
