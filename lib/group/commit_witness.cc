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

}  // namespace

std::optional<LocalRecord> local_record(const LogEnv& env, const PartitionPlace& place,
                                        Offset offset) {
  constexpr std::size_t kOneBatchChunkBytes = std::size_t{8} << 10;
  const auto files = list_partition(env.fs, place.dir);
  if (!files || files->segments.empty() || offset < files->segments.front()) return std::nullopt;
  Cursor cursor(env, place, offset, kOneBatchChunkBytes);
  std::optional<LocalRecord> out;
  if (cursor.next() == Cursor::Step::kBatch)
    (void)with_record(cursor.batch(), offset, [&](const RecordView& record) {
      out = {offset, source_checksum(record), cursor.batch().header.next_offset()};
    });
  return out;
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

bool differs_from_witness(const LogEnv& env, const PartitionPlace& place, Offset committed,
                          std::string_view witness) {
  const std::string scope = witness_scope(place, committed);
  if (!witness.starts_with(scope)) return false;
  witness.remove_prefix(scope.size());
  const std::size_t colon = witness.find(':');
  std::int64_t offset = 0;
  std::uint64_t checksum = 0;
  if (colon == std::string_view::npos || !number(witness.substr(0, colon), offset) ||
      !number(witness.substr(colon + 1), checksum))
    return false;
  const auto now = local_record(env, place, Offset(offset));
  return now && now->checksum != checksum;
}

}  // namespace spool
