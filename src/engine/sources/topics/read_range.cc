#include "engine/sources/topics/read_range.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

namespace spool {
namespace {

using OffsetsByTime = std::map<std::int64_t, PartitionOffsets>;

OffsetSpec bounds_for(const ConsumeOptions& options, PartitionId partition,
                      const RangeQuery& query) {
  OffsetSpec out = bounds_of(options, partition);
  if (query.from_log_start) out.from.reset();
  if (query.began && out.from && out.from->kind == Bound::Kind::kEnd)
    out.from = Bound{Bound::Kind::kTime, query.began->value()};
  return out;
}

Offset offset_of(const Bound& bound, const Fetcher& log, const OffsetsByTime& by_time) {
  if (bound.kind == Bound::Kind::kTime) return by_time.at(bound.value).at(log.at);
  return bound.offset_in(log.log_start, log.last_stable);
}

/// `warned` has the offsets that look like times, so that each is reported for one partition only.
Result<void> set_range(Consumer& consumer, const ConsumeOptions& options, const RangeQuery& query,
                       const OffsetsByTime& by_time, std::set<Offset>& warned,
                       PartitionReader& reader) {
  const OffsetSpec bounds = bounds_for(options, reader.at().partition, query);
  const Fetcher& log = *reader.fetcher;
  const Reporter& reporter = consumer.options.reporter;
  if (bounds.until) {
    const Offset stop = offset_of(*bounds.until, log, by_time);
    if (options.follow && bounds.until->kind == Bound::Kind::kTime && stop >= log.last_stable) {
      reader.until_time = TimestampMs(bounds.until->value);  // No record is that new yet.
    } else {
      reader.until = stop;
      reader.until_is_offset = bounds.until->kind == Bound::Kind::kOffset;
      if (const auto hint = time_hint(stop.value());
          stop > log.last_stable && !hint.empty() && warned.insert(stop).second)
        reporter.warning(
            fmt::format("{}: the requested end is offset {}{}", log.name(), stop.value(), hint));
    }
  }
  reader.start = offset_of(bounds.from.value_or(Bound{}), log, by_time);
  // A follower can wait for records that an open transaction hides.
  const Offset last = options.follow ? log.high_watermark : log.last_stable;
  if (query.is_committed && has_closed_range(options, reader.at().partition))
    reader.start = std::max(log.log_start, std::min(reader.start, last));
  if (!query.keeps_deleted) {
    TRY_ASSIGN(reader.start, retained_from(consumer, log, reader.start, reader.until));
  }
  if (reader.start > last && bounds.from && bounds.from->kind == Bound::Kind::kOffset) {
    const std::string hint = time_hint(reader.start.value());
    if (hint.empty() || warned.insert(reader.start).second)
      reporter.report({hint.empty() ? Level::kEvent : Level::kWarning,
                       fmt::format("{}: offset {} is beyond the log end offset {}{}", log.name(),
                                   reader.start.value(), last.value(), hint)});
    if (!options.follow || query.is_committed) reader.start = last;
  }
  if (!options.follow) reader.end = log.last_stable;
  const bool enough = options.count && log.last_stable - reader.start >= *options.count;
  if (log.last_stable < std::min(log.high_watermark, reader.until) && !enough)
    reader.note_open_transaction(log.last_stable);
  return {};
}

/// Such an offset is a mistake, and a first run would commit the log ends in its place.
Result<void> check_starts_in_log(const ConsumeOptions& options,
                                 const std::vector<PartitionReader*>& readers) {
  std::map<std::int64_t, Offset> highest_ends;  // by start offset
  for (const PartitionReader* reader : readers) {
    const auto from = bounds_of(options, reader->at().partition).from;
    if (!from || from->kind != Bound::Kind::kOffset) continue;
    Offset& end = highest_ends[from->value];
    end = std::max(end, reader->fetcher->available ? reader->fetcher->high_watermark : kNoLimit);
  }
  for (const auto& [start, end] : highest_ends)
    if (Offset(start) > end)
      return fail(Errc::kOutOfRange,
                  fmt::format("cannot start at offset {}: the highest log end offset is {}{}",
                              start, end.value(), time_hint(start)),
                  {"to read only new records, start at 'end'"});
  return {};
}

struct AnyRecord final : RecordTimes {
  bool found = false;

  void offer(const RecordTime& /*record*/) override { found = true; }
  [[nodiscard]] bool wants(TimestampMs /*timestamp*/) const override { return !found; }
};

/// A relative start counts offsets, and transaction markers have offsets too.
void advise_of_markers(const Reporter& reporter, const ConsumeOptions& options,
                       const std::vector<PartitionReader*>& readers, const RangeQuery& query) {
  // Markers come in short runs, so a longer range is not worth reading twice.
  constexpr std::int64_t kProbedOffsetsMax = 32;
  if (!reporter.shows(Level::kAdvice) || options.control || options.skip_damaged) return;
  struct Probe {
    Fetcher* log;
    Offset from;
    Offset to;
    std::int64_t step;
  };
  std::vector<Probe> probes;
  for (const PartitionReader* reader : readers) {
    Fetcher* const log = reader->fetcher.get();
    const Bound bound = bounds_for(options, reader->at().partition, query).from.value_or(Bound{});
    const bool back = bound.kind == Bound::Kind::kFromEnd;
    if (!log->available || (!back && bound.kind != Bound::Kind::kFromStart)) continue;
    const Probe probe = back ? Probe{log, reader->start, log->last_stable, -bound.value}
                             : Probe{log, log->log_start, reader->start, bound.value};
    if (probe.from >= probe.to || probe.to - probe.from > kProbedOffsetsMax) continue;
    log->expect(probe.from, probe.to, Access::kScan);
    probes.push_back(probe);
  }
  for (const Probe& probe : probes) {
    AnyRecord any;
    if (!probe.log->scan(probe.from, probe.to, any)) break;  // Reading will report the error.
    if (any.found) continue;
    reporter.advice(
        fmt::format(
            "{}: the relative offset {:+} covers only transaction markers or removed records",
            probe.log->name(), probe.step),
        {probe.step < 0
             ? fmt::format("to count records instead of offsets, use consume -n {}", -probe.step)
             : "to start at record number N, use consume -n +N"});
    break;
  }
  for (const Probe& probe : probes)
    probe.log->close();
}

}  // namespace

ConsumerOptions consumer_options(const ConsumeOptions& options, const EngineContext& engine,
                                 const Printer& printer, std::int64_t& damages) {
  ConsumerOptions out;
  out.read_committed = options.read_committed;
  out.control = options.control;
  out.skip_damaged = options.skip_damaged && !engine.counters->strict();
  out.on_loss = std::bind_front(&RecordCounters::lose, engine.counters);
  out.on_overtaken = std::bind_front(&RecordCounters::note_overtaken, engine.counters);
  out.follow = options.follow;
  out.batch_headers = printer.prints_batch_header();
  out.last_stable = options.format && options.format->find("%|") != std::string::npos;
  out.few_records = options.count && *options.count <= 1000;
  out.resumable = options.group.commits();
  out.group = options.group.name;
  out.commits = options.group.name && options.group.commit != CommitRule::kNever;
  out.written = options.group.written();
  // A preview of a group's next records must not take partitions from its members.
  const bool only_looks = out.group && !out.commits && !out.follow && !options.group.offsets_file;
  out.static_assignment = options.partitions || only_looks;
  out.timeout_ms = engine.timeout_ms;
  out.reporter = engine.reporter;
  // Options such as --last-per-key and --csv '*' read a range twice.
  out.on_damage = [&damages, reporter = engine.reporter,
                   reported = std::make_shared<std::set<std::string>>()](const std::string& text) {
    if (!reported->insert(text).second) return;
    reporter.warning(text);
    ++damages;
  };
  return out;
}

Result<std::vector<PartitionId>> choose_partitions(const TopicInfo& topic,
                                                   const ConsumeOptions& options) {
  if (std::ranges::count(options.topics, topic.name) == 0 && options.include) {
    std::vector<PartitionId> out = topic.partitions;
    std::erase_if(out, [&](PartitionId p) {
      return options.partitions && !std::ranges::binary_search(*options.partitions, p);
    });
    return out;
  }
  const auto check = [&](PartitionId p, std::string_view where) -> Result<void> {
    if (std::binary_search(topic.partitions.begin(), topic.partitions.end(), p)) return {};
    return fail(Errc::kNotFound, fmt::format("{}topic '{}' has no partition {}; it has {}", where,
                                             topic.name, p.value(), topic.partitions.size()));
  };
  for (const OffsetSpec& spec : options.for_partition)
    TRY(check(*spec.partition, fmt::format("-o {}=..: ", spec.partition->value())));
  if (!options.partitions) return topic.partitions;
  for (const PartitionId p : *options.partitions)
    TRY(check(p, ""));
  return *options.partitions;
}

Result<void> resolve_ranges(Consumer& consumer, const ConsumeOptions& options,
                            const std::vector<PartitionReader*>& readers, RangeQuery query) {
  if (readers.empty()) return {};
  // Only a reader that begins at the log start and has no end meets open transactions by itself.
  const bool scans_to_end = options.tail || options.last || options.last_per_key;
  const bool starts_later = options.from && options.from->kind != Bound::Kind::kStart;
  const bool has_bounds = starts_later || options.until || !options.for_partition.empty();
  if (scans_to_end || has_bounds) query.offsets.last_stable = true;
  TRY(consumer.load_offsets(fetchers_of(readers), query.offsets));
  if (query.needs_start_in_log) TRY(check_starts_in_log(options, readers));

  std::map<std::int64_t, std::vector<Fetcher*>> times;
  for (const PartitionReader* reader : readers) {
    const OffsetSpec bounds = bounds_for(options, reader->at().partition, query);
    for (const auto& bound : {bounds.from, bounds.until}) {
      if (!bound || bound->kind != Bound::Kind::kTime || !reader->fetcher->available) continue;
      auto& all = times[bound->value];
      if (all.empty() || all.back() != reader->fetcher.get()) all.push_back(reader->fetcher.get());
    }
  }
  OffsetsByTime by_time;
  for (const auto& [time, fetchers] : times) {
    TRY_ASSIGN(by_time[time], consumer.offsets_for_time(fetchers, TimestampMs(time)));
  }
  std::set<Offset> warned;
  for (PartitionReader* reader : readers)
    if (reader->fetcher->available)
      TRY(set_range(consumer, options, query, by_time, warned, *reader));
  advise_of_markers(consumer.options.reporter, options, readers, query);
  return {};
}

Offset next_record_offset(PartitionReader& reader, const ConsumeOptions& options) {
  const Offset position = reader.position();
  // Damage beyond the last record is for the next run to report, as is any error here.
  if (!reader.is_open() || reader.finished || !reader.between_batches() || options.skip_damaged)
    return position;
  const auto found = reader.next();
  if (!found) return position;
  return *found ? reader.record().offset : reader.position();
}

}  // namespace spool
