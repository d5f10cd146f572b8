#include "engine/sources/topics/compaction_race_check.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/deletion/uncleanable.h"

namespace spool {
namespace {

/// Returns the level of the message for one topic, or nullopt if no key can be missing.
Result<std::optional<Level>> missed_keys_level(Backend& backend, Consumer& consumer,
                                               const PartitionOffsets& ends,
                                               std::int64_t began_ms) {
  TRY_ASSIGN(TopicInfo topic, consumer.find_topic(ends.begin()->first.topic));
  if (Store* const store = backend.store(); store != nullptr) {
    if (topic.dense || (topic.config_known && !topic.config.compacts())) return std::nullopt;
    // The cleaner ignores updates that are still in the active segment.
    for (const auto& [at, end] : ends) {
      TRY_ASSIGN(const PartitionView view,
                 view_partition(store->env(), store->place(topic, at.partition)));
      if (!view.files.segments.empty() && view.files.segments.back() > end) return Level::kWarning;
    }
    return std::nullopt;
  }
  std::vector<std::unique_ptr<Fetcher>> owned;
  std::vector<Fetcher*> logs;
  for (const auto& [at, end] : ends)
    logs.push_back(owned.emplace_back(consumer.fetcher(topic, at.partition)).get());
  TRY(consumer.load_offsets(logs, {}));
  if (std::ranges::none_of(logs, [&](const Fetcher* f) { return f->last_stable > ends.at(f->at); }))
    return std::nullopt;
  TRY(consumer.load_config(topic));
  if (!topic.config.compacts() || topic.config.min_compaction_lag_ms() > steady_ms() - began_ms)
    return std::nullopt;
  const auto safe = are_uncleanable(backend, ends);
  if (!safe) return Level::kAdvice;
  return *safe ? std::nullopt : std::optional(Level::kWarning);
}

}  // namespace

std::vector<Diagnostic> compacted_meanwhile(Backend& backend, Consumer& consumer,
                                            const PartitionOffsets& ends, std::int64_t began_ms) {
  std::map<std::string, PartitionOffsets> by_topic;
  for (const auto& [at, end] : ends)
    by_topic[at.topic][at] = end;
  std::vector<Diagnostic> out;
  // Everything has been read, so a source that is gone by now is no failure.
  for (const auto& [topic, own] : by_topic)
    if (const auto level = missed_keys_level(backend, consumer, own, began_ms); level && *level)
      out.push_back(
          {**level,
           fmt::format(
               "compacted topic '{}' changed while it was read, so updated keys may be missing",
               topic),
           {"run the command again; a min.compaction.lag.ms longer than it takes rules this out"}});
  return out;
}

void CompactionRaceCheck::add(PartitionReader& reader) {
  if (reader.end == kNoLimit || reader.start >= reader.limit()) return;
  expected_ += reader.limit() - reader.start;
  if (reader.until > reader.end) readers_[reader.at().topic].push_back(&reader);
}

Result<std::vector<PartitionReader*>> CompactionRaceCheck::read_on(std::int64_t records) {
  const auto by_topic = std::exchange(readers_, {});
  std::vector<PartitionReader*> out;
  if (records >= std::exchange(expected_, records)) return out;
  const bool is_last_round = ++round_ == kCompactionRoundsMax;
  for (const auto& [topic, readers] : by_topic) {
    PartitionOffsets ends;
    for (const PartitionReader* reader : readers)
      ends[reader->at()] = reader->end;
    for (const Diagnostic& risk : compacted_meanwhile(backend_, consumer_, ends, began_ms_)) {
      if (is_last_round) consumer_.options.reporter.report(risk);
      if (!is_last_round) out.insert(out.end(), readers.begin(), readers.end());
    }
  }
  if (out.empty()) return out;
  began_ms_ = steady_ms();
  for (PartitionReader* reader : out)
    reader->close();
  TRY(consumer_.load_offsets(fetchers_of(out), {.last_stable = true}));
  for (PartitionReader* reader : out) {
    reader->start = reader->end;
    reader->end = std::max(reader->end, reader->fetcher->last_stable);
    reader->rewind(reader->start);
    add(*reader);
  }
  return out;
}

Result<std::vector<PartitionReader*>> CompactionRaceCheck::read_on(const RecordCounters& counters) {
  const RecordCounters::Totals totals = counters.totals();
  return read_on(totals.read + totals.pending);
}

}  // namespace spool
