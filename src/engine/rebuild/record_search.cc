#include "engine/rebuild/record_search.h"

#include "backend/signals.h"

namespace spool {
namespace {

constexpr std::int64_t kSearchTimeoutMs = 30'000;
/// A search backwards begins with so many offsets, and then takes this many times as much.
constexpr std::int64_t kBackwardStep = 16;

/// Visits the times of the committed records in [from, to), until `visit` returns false.
Result<void> each_record_time(PartitionReader& reader, Offset from, Offset to,
                              const std::function<bool(TimestampMs)>& visit) {
  reader.close();
  reader.start = std::max(from, reader.fetcher->log_start);
  reader.end = std::min(to, reader.fetcher->last_stable);
  if (reader.start >= reader.end) return {};
  TRY(reader.open(reader.start, Access::kScan, 1));
  while (!reader.finished) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    TRY_ASSIGN(const bool found, reader.next());
    // A negative timestamp means that the record has none.
    if (!found || reader.record().timestamp < TimestampMs(0)) continue;
    if (!visit(reader.record().timestamp)) break;
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<PartitionReader>> RecordSearch::open(const TopicInfo& topic,
                                                            PartitionId partition, bool stored) {
  std::unique_ptr<Consumer>& consumer = stored ? batch_consumer_ : record_consumer_;
  if (!consumer) {
    ConsumerOptions options;
    options.record_headers = false;
    options.last_stable = options.read_committed = !stored;
    options.stored = stored;
    options.timeout_ms = kSearchTimeoutMs;
    TRY_ASSIGN(consumer, backend_.consumer(options));
  }
  TRY(consumer->subscribe(topic, topic.partitions));
  auto reader = std::make_unique<PartitionReader>(*consumer, topic, partition);
  TRY(consumer->load_offsets({reader->fetcher.get()}, {.last_stable = !stored}));
  return reader;
}

Result<bool> RecordSearch::has_plain_records(const TopicInfo& topic) {
  for (const PartitionId p : topic.partitions) {
    TRY_ASSIGN(const auto reader, open(topic, p, true));
    Fetcher& log = *reader->fetcher;
    const Offset end = log.high_watermark;
    if (log.log_start >= end) continue;
    TRY(log.seek(log.log_start, Access::kStored, 1));
    for (Offset next = log.log_start; next < end;) {
      if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
      TRY_ASSIGN(const auto batch, log.next_stored(end));
      if (!batch) break;
      const BatchHeader& header = batch->header;
      if (!header.transactional() && !header.control() && header.count > 0) return true;
      next = header.next_offset();
    }
  }
  return false;
}

Result<std::optional<TimestampMs>> RecordSearch::oldest_time(const TopicInfo& topic) {
  std::optional<TimestampMs> out;
  for (const PartitionId p : topic.partitions) {
    TRY_ASSIGN(const auto reader, open(topic, p, false));
    TRY(each_record_time(*reader, Offset(0), kNoLimit, [&](TimestampMs time) {
      out = std::min(out.value_or(time), time);
      return true;
    }));
  }
  return out;
}

Result<RecordSearch::TimesAround> RecordSearch::times_around(const TopicInfo& topic,
                                                             PartitionId partition, Offset offset) {
  TRY_ASSIGN(const auto reader, open(topic, partition, false));
  TimesAround out;
  TRY(each_record_time(*reader, offset, kNoLimit, [&](TimestampMs time) {
    out.first_from = time;
    return false;
  }));
  // Transaction markers and aborted records may precede the offset.
  const Offset start = reader->fetcher->log_start;
  Offset to = std::min(offset, reader->fetcher->last_stable);
  for (std::int64_t step = kBackwardStep; !out.last_before && to > start; step *= kBackwardStep) {
    const Offset from = to - std::min(step, to - start);
    TRY(each_record_time(*reader, from, to, [&](TimestampMs time) {
      out.last_before = time;
      return true;
    }));
    to = from;
  }
  return out;
}

}  // namespace spool
