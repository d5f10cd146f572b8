#include "backend/key_sample.h"

#include <list>
#include <set>

#include "backend/partition_reader.h"
#include "store/partitioner.h"

namespace spool {
namespace {

// The partitions share these two limits.
constexpr std::int64_t kSampledRecordsMax = 4096;
constexpr std::int64_t kSampledBytesMax = 2 << 20;
/// Each partition's share covers so many offsets, because transaction markers take some.
constexpr std::int64_t kSampledOffsetsMin = 8;
constexpr std::size_t kCrc32KeysMin = 10;

class KeySample {
 public:
  explicit KeySample(const TopicInfo& topic) : partitions_(topic.partitions) {}

  /// Reads about `bytes` of the reader's range. Returns false at a key that crc32 does not explain.
  [[nodiscard]] bool read(PartitionReader& reader, std::int64_t bytes) {
    bool is_explained = true;
    if (!reader.open(reader.start, Access::kScan, 1)) return is_explained;
    while (is_explained && reader.next().value_or(false)) {
      is_explained = add(reader.record().key.value_or(""), reader.at().partition);
      if (reader.between_batches() && reader.bytes() >= bytes) break;
    }
    reader.close();
    return is_explained;
  }

  [[nodiscard]] bool shows_crc32() const { return only_crc32_.size() >= kCrc32KeysMin; }

 private:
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
  std::set<std::uint32_t> only_crc32_;  ///< By hash, because keys may be large.
};

}  // namespace

bool has_crc32_keys(Backend& backend, const TopicInfo& topic) {
  const auto consumer = backend.consumer({.read_committed = false,
                                          .record_headers = false,
                                          .few_records = true,
                                          .timeout_ms = kKeySampleMs});
  if (!consumer) return false;
  std::list<PartitionReader> readers;
  std::vector<Fetcher*> logs;
  for (const PartitionId partition : topic.partitions)
    logs.push_back(readers.emplace_back(**consumer, topic, partition).fetcher.get());
  if (!(*consumer)->load_offsets(logs, {.may_defer = true})) return false;
  const std::int64_t share = std::max(kSampledRecordsMax / std::ssize(logs), kSampledOffsetsMin);
  for (PartitionReader& r : readers) {
    r.end = r.fetcher->high_watermark;
    r.start = std::max({r.fetcher->log_start, r.fetcher->local_start, r.end - share});
  }
  readers.remove_if([](const auto& r) { return !r.fetcher->available || r.start >= r.end; });

  KeySample sample(topic);
  for (PartitionReader& r : readers) {
    if (!sample.read(r, kSampledBytesMax / std::ssize(readers))) return false;
    // The first partition rules out most topics. The others can then share their fetches.
    if (&r == &readers.front())
      for (PartitionReader& other : readers)
        if (&other != &r) other.expect(Access::kScan);
  }
  return sample.shows_crc32();
}

}  // namespace spool
