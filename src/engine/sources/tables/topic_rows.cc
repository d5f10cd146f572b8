#include "engine/sources/tables/topic_rows.h"

#include "backend/backend.h"
#include "engine/sources/topics/table_loader.h"

namespace spool {
namespace {

/// Reading so many records takes about as long as a seek.
constexpr std::int64_t kNearRecords = 256;

/// A key may have old records in another partition.
KeyHash hash_in(PartitionId partition, std::string_view key) {
  KeyHash out(key);
  out.high ^= static_cast<std::uint32_t>(partition.value());
  return out;
}

}  // namespace

Result<void> TopicRows::refresh() {
  if (!consumer_) {
    TRY_ASSIGN(consumer_, backend_.consumer({}));
    for (const PartitionId id : topic_.partitions)
      partitions_.try_emplace(id, *consumer_, topic_, id);
  }
  std::vector<Fetcher*> logs;
  for (auto& [id, partition] : partitions_) {
    partition.close();
    logs.push_back(partition.fetcher.get());
  }
  TRY(consumer_->load_offsets(logs, {.last_stable = true}));
  for (Fetcher* const log : logs)
    TRY(await_transactions(*consumer_, *log));
  return {};
}

bool TopicRows::is_cut() const {
  return std::ranges::any_of(partitions_,
                             [](const auto& p) { return p.second.fetcher->log_start > Offset(0); });
}

Result<bool> TopicRows::read(Partition& partition, Offset from, Offset to,
                             const OnRecord& on_record) {
  from = std::max(from, partition.fetcher->log_start);
  if (from >= to) return true;
  partition.end = to;
  TRY(partition.open(from, Access::kMerged, 1));
  for (bool goes_on = true;;) {
    TRY_ASSIGN(const bool got, goes_on ? partition.next() : false);
    if (!got) {
      partition.close();
      return goes_on;
    }
    if (partition.record().key) {
      TRY_ASSIGN(goes_on, on_record(partition.at().partition, partition.record()));
    }
    if (partition.between_batches()) TRY(on_batch_());
  }
}

Result<bool> TopicRows::read_all(const OnRecord& on_record) {
  for (auto& [id, partition] : partitions_) {
    TRY_ASSIGN(const bool goes_on,
               read(partition, Offset(0), partition.fetcher->last_stable, on_record));
    if (!goes_on) return false;
  }
  return true;
}

void TopicRows::forget_offsets() {
  offsets_ = {};
  for (auto& [id, partition] : partitions_)
    partition.indexed.reset();
}

Result<std::optional<std::string_view>> TopicRows::last_value(PartitionId id,
                                                              std::string_view key) {
  Partition& partition = partitions_.at(id);
  if (offsets_.is_full()) forget_offsets();
  const auto index = [&](PartitionId, const RecordView& record) -> Result<bool> {
    if (offsets_.is_full() && *record.key != key) return true;
    std::uint64_t& after = offsets_.add(hash_in(id, *record.key)).number;
    after = std::max(after, static_cast<std::uint64_t>(record.offset.value()) + 1);
    return true;
  };
  const Offset end = partition.fetcher->last_stable;
  auto& [low, high] = partition.indexed ? *partition.indexed : partition.indexed.emplace(end, end);
  TRY(read(partition, std::exchange(high, end), end, index));
  const KeyHash hash = hash_in(id, key);
  while (offsets_.find(hash) == nullptr) {
    if (low <= partition.fetcher->log_start) return std::nullopt;
    const Offset to = std::exchange(low, low - std::max(high - low, kNearRecords));
    TRY(read(partition, low, to, index));
  }
  const Offset wanted(static_cast<std::int64_t>(offsets_.find(hash)->number) - 1);
  if (wanted < partition.fetcher->log_start) return std::nullopt;
  if (!partition.is_open() || wanted < partition.position() || wanted >= partition.end) {
    partition.end = std::min(end, wanted + kNearRecords);
    TRY(partition.open(wanted, Access::kScan, 1));
  }
  for (;;) {
    TRY_ASSIGN(const bool got, partition.next());
    if (got && partition.record().offset < wanted) continue;
    return got && partition.record().key == key ? partition.record().value : std::nullopt;
  }
}

}  // namespace spool
