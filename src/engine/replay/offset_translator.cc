#include "engine/replay/offset_translator.h"

#include <algorithm>

#include "backend/signals.h"
#include "base/clock.h"

namespace spool {
namespace {

using Kind = OffsetTranslator::Translation::Kind;

/// A cluster shows a transaction a moment after it has committed it.
constexpr std::int64_t kVisibleWithinMs = 5000;
constexpr int kVisiblePollMs = 10;
constexpr std::size_t kVerdictsMax = 100'000;

/// Calls `visit` for the records of [from, to) until it returns false.
template <class Visit>
Result<void> scan_range(PartitionReader& reader, Offset from, Offset to, const Visit& visit) {
  reader.end = std::min(to, reader.fetcher->last_stable);
  TRY(reader.open(std::max(from, reader.fetcher->log_start), Access::kScan, 1));
  for (bool more = true; more && !reader.finished;) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    TRY_ASSIGN(more, reader.next());
    if (!more) break;
    TRY_ASSIGN(more, visit(reader.record()));
  }
  reader.close();
  return {};
}

Result<void> await_visible(Consumer& consumer, Fetcher& log, Offset end) {
  for (const std::int64_t since = steady_ms();; wait_for({}, kVisiblePollMs)) {
    TRY(consumer.load_offsets({&log}, {.last_stable = true}));
    if (log.last_stable >= std::min(end, log.high_watermark) ||
        steady_ms() - since > kVisibleWithinMs || pending_signal() != 0)
      return {};
  }
}

/// Returns whether the log still has every record that it had from this offset on.
bool is_intact(const TopicInfo& topic, const Fetcher& log, Offset from) {
  return from >= log.log_start && (topic.dense || (topic.config_known && !topic.config.compacts()));
}

}  // namespace

Result<std::int64_t> OffsetTranslator::count_selected(Logs& logs, Offset from, Offset to) {
  std::int64_t count = 0;
  const auto visit = [&](const RecordView& /*record*/) -> Result<bool> {
    TRY_ASSIGN(const bool selected, selects_(logs.source));
    count += selected ? 1 : 0;
    return true;
  };
  TRY(scan_range(logs.source, from, to, visit));
  return count;
}

/// Returns whether a shared range may have a committed record of another writer.
Result<bool> OffsetTranslator::has_foreign(Logs& logs, Range range) {
  const Fetcher& log = *logs.target.fetcher;
  const std::tuple key(log.at, range.begin.target, range.end.target);
  if (const auto verdict = foreign_.find(key); verdict != foreign_.end()) return verdict->second;
  const bool recorded = range.records >= 0;
  if (!recorded) {
    TRY_ASSIGN(range.records, count_selected(logs, range.begin.source, range.end.source));
  }
  if (range.dense() && range.records > 0) return false;
  if (log.last_stable < range.end.target ||
      (range.records > 0 && !is_intact(*logs.copy.target, log, range.begin.target)))
    return true;
  std::int64_t count = 0;
  const auto visit = [&](const RecordView& /*record*/) -> Result<bool> {
    return ++count <= range.records;
  };
  TRY(scan_range(logs.target, range.begin.target, range.end.target, visit));
  if (foreign_.size() >= kVerdictsMax) foreign_.clear();
  return foreign_[key] = recorded ? count > range.records : count != range.records;
}

/// Translates a source offset within a range that has no records of other writers.
Result<OffsetTranslator::Translation> OffsetTranslator::translate_within(
    Logs& logs, const Range& range, Offset offset, std::optional<OffsetPair> known) {
  const bool nearer = known && known->source >= range.begin.source && known->source <= offset &&
                      known->target >= range.begin.target;
  const OffsetPair from = nearer ? *known : range.begin;
  if (offset == from.source || range.records == 0) return Translation{from.target};
  std::int64_t before = offset - from.source;  // This counts the copied records.
  Kind kind = Kind::kExact;
  if (!range.whole()) {
    if (range.filter != filter_) return Translation{from.target, Kind::kEarlier};
    TRY_ASSIGN(before, count_selected(logs, from.source, offset));
    if (!is_intact(*logs.copy.source, *logs.source.fetcher, from.source)) {
      TRY_ASSIGN(const std::int64_t all,
                 count_selected(logs, range.begin.source, range.end.source));
      if (all != range.records) kind = Kind::kEarlier;
    }
  }
  // Markers and aborted records can only make the true offset later than this.
  Offset translated = std::min(from.target + before, range.end.target);
  if (range.dense()) return Translation{translated, kind};
  if (!is_intact(*logs.copy.target, *logs.target.fetcher, from.target))
    return Translation{translated, Kind::kEarlier};
  const auto visit = [&](const RecordView& record) -> Result<bool> {
    translated = std::max(translated, record.offset + 1);
    return --before > 0;
  };
  if (before > 0) TRY(scan_range(logs.target, from.target, range.end.target, visit));
  return Translation{translated, before == 0 ? kind : Kind::kEarlier};
}

Result<OffsetTranslator::Translation> OffsetTranslator::translate(const CopiedPartition& copy,
                                                                  Offset offset, Offset read,
                                                                  std::optional<OffsetPair> known) {
  const OffsetRanges& ranges = *copy.ranges;
  Logs logs{copy, {source_, *copy.source, copy.partition}, {target_, *copy.target, copy.partition}};
  TRY(source_.load_offsets({logs.source.fetcher.get()}, {.last_stable = true}));
  TRY(await_visible(target_, *logs.target.fetcher, ranges.end().target));
  const Offset start = logs.target.fetcher->log_start;
  // The group has unread records from before this copy. An earlier copy may have brought them.
  if (std::max(offset, logs.source.fetcher->log_start) < ranges.begin().source)
    return Translation{start, start >= ranges.begin().target ? Kind::kFirstUnread : Kind::kEarlier};
  offset = std::max(offset, ranges.begin().source);
  read = std::max(read, start);
  Translation translated{ranges.end().target};
  for (const Range& range : ranges.ranges()) {
    if (range.shared && range.end.target > read) {
      TRY_ASSIGN(const bool foreign, has_foreign(logs, range));
      if (foreign)
        return Translation{std::max(range.begin.target, read), offset == range.begin.source
                                                                   ? Kind::kFirstUnread
                                                                   : Kind::kBeforeForeign};
    }
    if (offset >= range.end.source) continue;
    if (range.shared && range.end.target <= read)  // the group has read all of it
      return Translation{std::max(range.begin.target, start), Kind::kEarlier};
    TRY_ASSIGN(translated, translate_within(logs, range, offset, known));
    break;
  }
  if (translated.offset >= start) return translated;
  return Translation{start, translated.kind == Kind::kExact ? Kind::kFirstUnread : translated.kind};
}

}  // namespace spool
