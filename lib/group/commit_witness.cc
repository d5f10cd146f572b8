#include "group/commit_witness.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "log/cursor.h"
#include "log/segment.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

/// Beyond this many partitions, most are those of deleted topics.
constexpr std::size_t kWitnessedPartitionsMax = 100'000;

/// A witness counts only for its own topic and offset, because tools copy metadata to others.
std::string witness_scope(const PartitionPlace& place, Offset committed) {
  return fmt::format("{}{}:{}:", kWitnessPrefix, place.topic_id ? place.topic_id->text() : "-",
                     committed.value());
}

/// Whether to seek from this batch to `offset` rather than read on. A seek starts at an index
/// entry, so a short one would read batches again.
bool is_worth_seeking(const BatchHeader& from, Offset offset) {
  constexpr std::int64_t kNearBatches = 2;
  constexpr std::int64_t kNearBytes = 32 << 10;
  const std::int64_t batches = (offset - from.next_offset()) /
                               std::max<std::int64_t>(from.next_offset() - from.base_offset, 1);
  return batches > std::max(kNearBatches, kNearBytes / from.size());
}

}  // namespace

std::map<Offset, LocalRecord> local_records(const LogEnv& env, const PartitionPlace& place,
                                            const std::set<Offset>& offsets) {
  constexpr std::size_t kOneBatchChunkBytes = std::size_t{8} << 10;
  constexpr std::size_t kWitnessedBatchBytesMax = std::size_t{1} << 30;
  std::map<Offset, LocalRecord> out;
  if (offsets.empty()) return out;
  const auto files = list_partition(env.fs, place.dir);
  if (!files || files->segments.empty()) return out;
  std::optional<Cursor> cursor;
  Decompressor decompressor;
  Buffer scratch;
  for (auto wanted = offsets.lower_bound(files->segments.front()); wanted != offsets.end();) {
    const bool seeks = !cursor || is_worth_seeking(cursor->batch().header, *wanted);
    if (seeks) cursor.emplace(env, place, *wanted, kOneBatchChunkBytes);
    if (cursor->next() != Cursor::Step::kBatch) {
      cursor.reset();
      if (seeks) ++wanted;  // otherwise a seek may get past the damage
      continue;
    }
    const Offset batch_end = cursor->batch().header.next_offset();
    if (*wanted >= batch_end) continue;
    const auto after = offsets.lower_bound(batch_end);
    auto records = open_records(cursor->batch(), decompressor, kWitnessedBatchBytesMax, scratch);
    for (const RecordView* record = records ? records->next() : nullptr; wanted != after;
         ++wanted) {
      while (record != nullptr && record->offset < *wanted)
        record = records->next();
      if (record != nullptr && record->offset == *wanted)
        out[*wanted] = {*wanted, source_checksum(*record), batch_end};
    }
  }
  return out;
}

std::optional<LocalRecord> local_record(const LogEnv& env, const PartitionPlace& place,
                                        Offset offset) {
  const auto found = local_records(env, place, {offset});
  return found.empty() ? std::nullopt : std::optional(found.begin()->second);
}

std::string CommitWitnesses::of(const LogEnv& env, const PartitionPlace& place, Offset committed) {
  if (seen_.size() >= kWitnessedPartitionsMax) seen_.clear();
  auto& [topic_id, last] = seen_[place.dir];
  // A log loses whole batches, so one record of each is enough.
  if (!last || topic_id != place.topic_id || committed <= last->offset ||
      committed > last->batch_end)
    last = local_record(env, place, committed - 1);
  topic_id = place.topic_id;
  if (!last) return {};
  return fmt::format("{}{}:{}", witness_scope(place, committed), last->offset.value(),
                     last->checksum);
}

std::optional<WitnessedRecord> witnessed_record(const PartitionPlace& place, Offset committed,
                                                std::string_view witness) {
  const std::string scope = witness_scope(place, committed);
  if (!witness.starts_with(scope)) return std::nullopt;
  witness.remove_prefix(scope.size());
  const std::size_t colon = witness.find(':');
  std::int64_t offset = 0;
  std::uint64_t checksum = 0;
  if (colon == std::string_view::npos || !number(witness.substr(0, colon), offset) ||
      !number(witness.substr(colon + 1), checksum))
    return std::nullopt;
  return WitnessedRecord{Offset(offset), checksum};
}

bool differs_from_witness(const LogEnv& env, const PartitionPlace& place, Offset committed,
                          std::string_view witness) {
  const auto then = witnessed_record(place, committed, witness);
  const auto now = then ? local_record(env, place, then->offset) : std::nullopt;
  return now && now->checksum != then->checksum;
}

}  // namespace spool
