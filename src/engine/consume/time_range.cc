#include "engine/consume/time_range.h"

#include <algorithm>
#include <list>

#include <fmt/format.h>

#include "backend/signals.h"
#include "format/human_numbers.h"
#include "format/parsed_record.h"

namespace spool {
namespace {

constexpr std::int64_t kLateSearchBytes = std::int64_t{64} << 20;
/// A positional range is checked in so much data beyond its end, and in so many partitions.
constexpr std::int64_t kCheckedBytes = std::int64_t{4} << 20;
constexpr std::size_t kCheckedPartitionsMax = 64;
/// Data that is compressed better than this counts as larger, so that the check stays quick.
constexpr std::int64_t kCheckedExpansion = 4;
constexpr std::int64_t kCheckTimeoutMs = 2000;

/// Returns whether the reader finds a late record of the range, and leaves it at that record. Reads
/// about `bytes`, and always to the end of a batch.
Result<bool> finds_late_record(PartitionReader& reader, const TimeRange& range,
                               std::int64_t bytes) {
  TRY(reader.open(reader.start, Access::kScan, kCheckedPartitionsMax));
  for (std::int64_t content = 0; !reader.between_batches() ||
                                 std::max(reader.bytes(), content / kCheckedExpansion) < bytes;) {
    TRY_ASSIGN(const bool got, reader.next());
    if (!got) break;
    const RecordView& record = reader.record();
    if (range.has(record.timestamp) && is_late(record.timestamp, reader.newest())) return true;
    content += static_cast<std::int64_t>(content_bytes(record.key, record.value, *record.headers));
  }
  reader.close();
  return false;
}

/// Returns the partition and offset of a late record beyond the readers' ends, or an empty string.
Result<std::string> find_missed(Backend& backend, const ConsumeOptions& options,
                                std::vector<PartitionReader*> readers) {
  std::erase_if(readers, [](const auto* r) { return r->time_end >= r->fetcher->last_stable; });
  if (readers.empty()) return std::string();
  readers.resize(std::min(readers.size(), kCheckedPartitionsMax));
  // The check has its own consumer, because damage or a loss beyond the range must not be reported.
  TRY_ASSIGN(const auto consumer, backend.consumer({.read_committed = options.read_committed,
                                                    .few_records = true,
                                                    .timeout_ms = kCheckTimeoutMs}));
  std::list<PartitionReader> beyond;
  for (TopicInfo topic; const PartitionReader* read : readers) {
    if (topic.name != read->at().topic) {
      TRY_ASSIGN(topic, consumer->find_topic(read->at().topic));
    }
    PartitionReader& reader = beyond.emplace_back(*consumer, topic, read->at().partition);
    reader.fetcher->copy_offsets(*read->fetcher);
    reader.start = std::max(read->start, read->time_end);
    reader.end = read->fetcher->last_stable;
    reader.expect(Access::kScan);
  }
  for (std::int64_t left = kCheckedBytes; left > 0 && !beyond.empty(); beyond.pop_front()) {
    PartitionReader& reader = beyond.front();
    TRY_ASSIGN(const bool found,
               finds_late_record(reader, *options.positional, left / std::ssize(beyond)));
    if (found) return fmt::format("{} offset {}", reader.name(), reader.record().offset.value());
    left -= reader.bytes();
  }
  return std::string();
}

}  // namespace

Result<void> limit_late_search(Consumer& consumer, const TimeRange& range,
                               const std::vector<PartitionReader*>& readers) {
  std::vector<PartitionReader*> remote = readers;
  std::erase_if(remote, [](const auto* r) { return r->start >= r->fetcher->remote_end(); });
  if (remote.empty()) return {};
  TRY_ASSIGN(const auto ends, consumer.offsets_for_time(fetchers_of(remote), range.before));
  std::erase_if(remote, [&](const auto* r) { return ends.at(r->at()) >= r->limit(); });
  for (TopicInfo topic; PartitionReader * reader : remote) {
    if (topic.name != reader->at().topic) {
      TRY_ASSIGN(topic, consumer.find_topic(reader->at().topic));
      TRY(consumer.load_config(topic));
    }
    reader->time_end = ends.at(reader->at());
    reader->late.emplace(range, kLateSearchBytes / std::ssize(remote),
                         topic.config.log_append_time());
  }
  return {};
}

Result<void> finish_late_search(PartitionReader& reader) {
  // A directory's local records may follow the remote ones, so its range cannot end early.
  if (!reader.fetcher->on_cluster()) reader.late.reset();
  if (!reader.late) return {};
  TRY(reader.open(reader.time_end, Access::kScan, 1));
  Offset end = reader.time_end;
  for (bool got = true; got;) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    TRY_ASSIGN(got, reader.next());
    if (got && reader.late->range().has(reader.record().timestamp))
      end = reader.record().offset + 1;
  }
  reader.close();
  reader.rewind(reader.start);
  reader.until = end;
  return {};
}

void report_unsearched(const Reporter& reporter, const std::vector<PartitionReader*>& readers) {
  std::int64_t offsets = 0;
  for (const PartitionReader* r : readers)
    if (r->late)
      offsets += r->late->unsearched(std::min(r->fetcher->remote_end(), r->fetcher->last_stable));
  if (offsets > 0)
    reporter.event(fmt::format("--during stopped looking for late records, and did not download {} "
                               "further offsets",
                               human_count(offsets)),
                   {"to search those too, add --exact-times"});
}

void check_positional_range(Backend& backend, Consumer& consumer, const ConsumeOptions& options,
                            const RecordFilter& filter,
                            const std::vector<PartitionReader*>& readers) {
  const Reporter& reporter = consumer.options.reporter;
  if (!options.positional || !reporter.shows(Level::kEvent) || pending_signal() != 0) return;
  const std::string missed = find_missed(backend, options, readers).value_or("");
  if (missed.empty() && !filter.selected_out_of_range()) return;
  reporter.event(missed.empty()
                     ? "timestamps are out of order, so the result has records from before --from"
                     : "timestamps are out of order, so --until has left out records of that time, "
                       "such as " +
                           missed,
                 {"for the records of that time, replace --from and --until with --during " +
                      time_range_text(*options.positional),
                  "for consecutive exports that have each record once, use -o @START:@END"});
}

}  // namespace spool
