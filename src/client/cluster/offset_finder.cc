#include "client/cluster/offset_finder.h"

#include <algorithm>

#include "base/clock.h"
#include "client/cluster/raw_batches.h"
#include "client/cluster/servers.h"
#include "log/lookup.h"
#include "record/compress.h"

namespace spool::remote {

namespace {

/// For a look at one batch.
constexpr std::int32_t kLookBytes = std::int32_t{16} << 10;

/// The first record at or after `time`, where a server has found `found` below the stable end.
Result<Offset> pass_markers(RawTopic& topic, PartitionId partition, Offset found, Offset end,
                            TimestampMs time, const std::function<void()>& alive) {
  {
    RawBatches one(topic, partition, found, found + 1, kLookBytes);
    TRY_ASSIGN(const auto batch, one.next());
    if (!batch || !batch->header.control()) return found;
  }
  Decompressor decompressor;
  Buffer scratch;
  RawBatches batches(topic, partition, found + 1, end);
  for (;;) {
    alive();
    TRY_ASSIGN(const auto batch, batches.next());
    if (!batch) return end;
    if (batch->header.control() || batch->header.max_timestamp < time) continue;
    const auto record = first_in_batch(*batch, found, time, decompressor, scratch);
    if (!record) return batch->header.base_offset;  // one of its records it is
    if (*record) return **record;
  }
}

}  // namespace

Result<OffsetsFound> list_record_offsets(RawTopic& topic, const OffsetsWanted& wanted, bool stable,
                                         const std::function<void()>& alive) {
  TRY_ASSIGN(OffsetsFound out, topic.list_offsets(wanted, stable));
  OffsetsWanted ends;
  for (const auto& [at, when] : wanted)
    if (when >= 0) ends.emplace_back(at, kAtEnd);
  if (ends.empty()) return out;
  TRY_ASSIGN(const OffsetsFound end, topic.list_offsets(ends, true));
  for (const auto& [at, when] : wanted) {
    Offset& found = out.at(at);
    if (when < 0 || found >= end.at(at)) continue;
    TRY_ASSIGN(found,
               pass_markers(topic, at.partition, found, end.at(at), TimestampMs(when), alive));
  }
  return out;
}

}  // namespace spool::remote
