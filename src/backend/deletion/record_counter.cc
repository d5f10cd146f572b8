#include "backend/deletion/record_counter.h"

#include <utility>

#include "backend/signals.h"
#include "base/check.h"

namespace spool {
namespace {

constexpr std::size_t kCountedKeysBytes = std::size_t{64} << 20;

/// Counts the records of [from, to) until `enough(count)`; the reader then stands at the last one.
Result<std::int64_t> count_until(PartitionReader& reader, Offset from, Offset to,
                                 const std::function<bool(std::int64_t)>& enough) {
  reader.close();
  reader.start = from;
  reader.end = to;
  TRY(reader.open(from, Access::kScan, 1));
  std::int64_t count = 0;
  while (!reader.finished) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    TRY_ASSIGN(const bool found, reader.next());
    if (found && enough(++count)) break;
  }
  return count;
}

}  // namespace

Result<std::unique_ptr<PartitionReader>> RecordCounter::open(const TopicInfo& topic,
                                                             PartitionId partition, bool stored) {
  std::unique_ptr<Consumer>& consumer = stored ? batch_consumer_ : consumer_;
  if (!consumer) {
    ConsumerOptions options;
    options.skip_damaged = backend_.store() != nullptr;
    options.record_headers = false;
    options.last_stable = options.read_committed = !stored;
    options.stored = stored;
    options.timeout_ms = 30'000;
    options.on_damage = [](const std::string&) {};
    TRY_ASSIGN(consumer, backend_.consumer(options));
  }
  TRY(consumer->subscribe(topic, topic.partitions));
  auto reader = std::make_unique<PartitionReader>(*consumer, topic, partition);
  TRY(consumer->load_offsets({reader->fetcher.get()}, {.last_stable = !stored}));
  return reader;
}

Result<std::unique_ptr<PartitionReader>> RecordCounter::open_within_budget(const TopicInfo& topic,
                                                                           PartitionId partition,
                                                                           bool stored) {
  charged_at_ms_ = steady_ms();
  TRY(charge(0));
  auto reader = open(topic, partition, stored);
  TRY(charge(0));
  return reader;
}

Result<void> RecordCounter::charge(std::int64_t bytes) {
  if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
  const std::int64_t now = steady_ms();
  budget_ms_ -= now - std::exchange(charged_at_ms_, now);
  budget_bytes_ -= bytes;
  if (effort_ == CountEffort::kComplete || (budget_ms_ > 0 && budget_bytes_ > 0)) return {};
  return fail(Errc::kTimeout, "only a dry run reads that much");
}

Result<void> RecordCounter::read_records(PartitionReader& reader, Offset from, Offset to,
                                         const std::function<bool(const RecordView&)>& visit) {
  Result<void> charged;
  const auto read = count_until(reader, from, to, [&](std::int64_t) {
    if (!visit(reader.record())) return true;
    if (reader.between_batches()) charged = charge(reader.batch().size());
    return !charged;
  });
  if (read) return charged;
  (void)charge(0);  // the read's error says more
  return fail(read.error());
}

Result<void> RecordCounter::read_batches(Fetcher& log, Offset from, Offset to,
                                         const std::function<bool(const BatchView&)>& visit) {
  log.close();
  TRY(log.seek(from, Access::kStored, 1));
  while (from < to) {
    const auto batch = log.next_stored(to);
    TRY(charge(batch && *batch ? (*batch)->header.size() : 0));
    TRY(batch);
    if (!*batch || (*batch)->header.base_offset >= to || !visit(**batch)) break;
    from = (*batch)->header.next_offset();
  }
  return {};
}

Result<std::int64_t> RecordCounter::count_unstable(const TopicInfo& topic, PartitionId partition,
                                                   Offset from, Offset to) {
  TRY_ASSIGN(const auto reader, open_within_budget(topic, partition, true));
  std::int64_t total = 0;
  std::map<std::int64_t, std::int64_t> undecided;  // records by producer
  const auto visit = [&](const BatchView& batch) {
    const BatchHeader& h = batch.header;
    if (h.control()) {
      const auto ended = undecided.extract(h.producer_id);
      if (ended && control_type(batch) == kControlAbort) total -= ended.mapped();
    } else if (h.base_offset < to) {
      // Compaction has not come this far, so every offset has a record.
      const std::int64_t records = std::min(h.next_offset(), to) - std::max(h.base_offset, from);
      total += records;
      if (h.transactional()) undecided[h.producer_id] += records;
    }
    return h.next_offset() < to || !undecided.empty();
  };
  TRY(read_batches(*reader->fetcher, from, reader->fetcher->high_watermark, visit));
  return total;
}

Result<RecordCount> RecordCounter::count(const TopicInfo& topic, PartitionId partition, Offset from,
                                         Offset to) {
  if (Store* const store = backend_.store())
    return count_records(store->env(), store->place(topic, partition), from, to, effort_);
  RecordCount out;
  if (from >= to) return out;
  Offset counted = from;
  const auto fetch = [&]() -> Result<void> {
    TRY_ASSIGN(const auto reader, open_within_budget(topic, partition));
    const Offset stable = std::clamp(reader->fetcher->last_stable, from, to);
    TRY(read_records(*reader, from, stable, [&](const RecordView& record) {
      ++out.value;
      counted = record.offset + 1;
      return true;
    }));
    counted = stable;
    if (stable == to) return {};
    reader->close();
    TRY_ASSIGN(const std::int64_t unstable, count_unstable(topic, partition, stable, to));
    out.value += unstable;
    return {};
  };
  const auto done = fetch();
  if (!done && pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
  if (!done) out.add_unread(to - counted);
  return out;
}

Result<Offset> RecordCounter::start_of_last_bytes(const TopicInfo& topic, PartitionId partition,
                                                  std::int64_t bytes) {
  TRY_ASSIGN(const auto reader, open_within_budget(topic, partition, true));
  Fetcher& log = *reader->fetcher;
  const Offset end = log.high_watermark;
  Offset start = log.log_start;
  std::int64_t left = 0;
  TRY(read_batches(log, start, end, [&](const BatchView& batch) {
    left += batch.header.size();
    return true;
  }));
  TRY(read_batches(log, start, end, [&](const BatchView& batch) {
    left -= batch.header.size();
    if (left >= bytes) start = batch.header.next_offset();
    return left >= bytes;
  }));
  return start;
}

Result<Compacted> RecordCounter::count_obsolete(const TopicInfo& topic, PartitionId partition,
                                                Offset from, const CompactRules& rules) {
  TRY_ASSIGN(const auto reader, open_within_budget(topic, partition));
  const TimestampMs now = SystemClock().now();
  Offset to = reader->fetcher->last_stable;
  Compacted out;
  KeyMap keys(kCountedKeysBytes, to - from);
  // Each pass decides on as many records as the map holds keys, by reading all later ones.
  while (from < to) {
    keys.clear(from);
    Offset mapped_to = to;
    OffsetSet removed;
    OffsetSet tombstones;
    const auto remove = [&](Offset offset) {
      if (removed.contains(offset)) return;
      removed.insert(offset);
      ++out.visible_removed;
      if (tombstones.contains(offset)) --out.new_tombstones;
    };
    const auto visit = [&](const RecordView& r) {
      if (rules.min_lag_ms > 0 && r.timestamp > now - rules.min_lag_ms) {
        to = r.offset;
        return false;
      }
      if (r.key) {
        if (const auto older = keys.find(*r.key)) remove(*older);
        if (r.offset < mapped_to && !keys.put(*r.key, r.offset)) mapped_to = r.offset;
      }
      if (r.offset >= mapped_to || (r.key && r.value)) return true;
      if (!r.key) {
        remove(r.offset);
        ++out.keyless_removed;
      } else if ((reader->batch().attributes & batch_attribute::kDeleteHorizon) == 0) {
        tombstones.insert(r.offset);
        ++out.new_tombstones;
      } else if (reader->batch().base_timestamp <= now) {
        remove(r.offset);
      }
      return true;
    };
    TRY(read_records(*reader, from, to, visit));
    from = mapped_to;
  }
  return out;
}

Result<Offset> RecordCounter::start_of_last(const TopicInfo& topic, PartitionId partition,
                                            std::int64_t records) {
  CHECK(records > 0);
  TRY_ASSIGN(const auto reader, open(topic, partition));
  const Offset start = reader->fetcher->log_start;
  Offset to = reader->fetcher->last_stable;
  // Goes back in windows that double, until one holds all the records that are still missing.
  for (std::int64_t window = records; to - start > records;) {
    const Offset from = to - window;
    TRY_ASSIGN(const std::int64_t found,
               count_until(*reader, from, to, [](std::int64_t) { return false; }));
    if (found == records) return from;
    if (found > records) {
      const std::int64_t nth = found - records + 1;
      TRY_ASSIGN(const std::int64_t again,
                 count_until(*reader, from, to, [nth](std::int64_t n) { return n == nth; }));
      // Retention or compaction may have removed records between the two reads.
      const Offset first = again == nth ? reader->record().offset : from;
      TRY_ASSIGN(const std::int64_t kept,
                 count_until(*reader, first, to, [](std::int64_t) { return false; }));
      if (kept == records) return first;
      continue;
    }
    records -= found;
    to = from;
    window = window > (to - start) / 2 ? to - start : 2 * window;
  }
  return start;
}

}  // namespace spool
