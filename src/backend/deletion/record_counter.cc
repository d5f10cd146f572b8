#include "backend/deletion/record_counter.h"

#include "backend/signals.h"
#include "base/check.h"

namespace spool {
namespace {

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
                                                             PartitionId partition) {
  if (!consumer_) {
    ConsumerOptions options;
    options.skip_damaged = backend_.store() != nullptr;
    options.record_headers = false;
    options.last_stable = true;
    options.timeout_ms = 30'000;
    options.on_damage = [](const std::string&) {};
    TRY_ASSIGN(consumer_, backend_.consumer(options));
  }
  TRY(consumer_->subscribe(topic, topic.partitions));
  auto reader = std::make_unique<PartitionReader>(*consumer_, topic, partition);
  TRY(consumer_->load_offsets({reader->fetcher.get()}, {.last_stable = true}));
  return reader;
}

Result<RecordCount> RecordCounter::count(const TopicInfo& topic, PartitionId partition, Offset from,
                                         Offset to) {
  if (Store* const store = backend_.store())
    return count_records(store->env(), store->place(topic, partition), from, to);
  RecordCount out;
  Offset counted = from;
  const std::int64_t deadline = steady_ms() + budget_ms_;
  const auto fetch = [&]() -> Result<void> {
    TRY_ASSIGN(const auto reader, open(topic, partition));
    const auto spent = [&](std::int64_t) {
      return reader->between_batches() &&
             (reader->bytes() >= budget_bytes_ || steady_ms() >= deadline);
    };
    const Offset stable = std::clamp(reader->fetcher->last_stable, from, to);
    TRY_ASSIGN(out.value, count_until(*reader, from, stable, spent));
    counted = reader->finished ? stable : reader->position();
    budget_bytes_ -= reader->bytes();
    return {};
  };
  if (from < to && budget_bytes_ > 0 && budget_ms_ > 0) {
    const auto done = fetch();
    if (!done && done.error().code == Errc::kCancelled) return fail(done.error());
    budget_ms_ = deadline - steady_ms();
  }
  out.add_unread(to - counted);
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
