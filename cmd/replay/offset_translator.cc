#include "replay/offset_translator.h"

#include <algorithm>
#include <unordered_map>

#include "backend/signals.h"
#include "base/clock.h"

namespace spool {
namespace {

/// So many unread records are looked for in a copy that may have lost some of them.
constexpr std::size_t kUnreadWindow = 4096;
/// A cluster shows a transaction a moment after it has committed it.
constexpr std::int64_t kVisibleWithinMs = 5000;
constexpr int kVisiblePollMs = 10;

std::uint64_t mix(std::uint64_t hash, std::uint64_t more) {
  constexpr std::uint64_t kOdd = 0x9e3779b97f4a7c15;
  return (hash ^ (hash >> 29U)) * kOdd + more;
}

/// Of all that a replay preserves, apart from the timestamp.
std::uint64_t contents_hash(const RecordView& record) {
  std::uint64_t hash = 0;
  const auto add = [&](const std::optional<std::string_view>& text) {
    hash = mix(hash, text ? std::hash<std::string_view>()(*text) : 1);
  };
  add(record.key);
  add(record.value);
  for (const HeaderView& header : *record.headers) {
    if (header.name.starts_with("spool.origin.")) continue;
    add(header.name);
    add(header.value);
  }
  return hash;
}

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
  for (const std::int64_t since = steady_ms();; (void)::poll(nullptr, 0, kVisiblePollMs)) {
    TRY(consumer.load_offsets({&log}, {.last_stable = true}));
    if (log.last_stable >= std::min(end, log.high_watermark) ||
        steady_ms() - since > kVisibleWithinMs || pending_signal() != 0)
      return {};
  }
}

}  // namespace

Result<OffsetTranslator::Place> OffsetTranslator::translate(const CopiedRange& range, Offset offset,
                                                            std::optional<OffsetPair> known) {
  if (offset >= range.end.source) return Place{range.end.target};
  PartitionReader original(source_, *range.source, range.partition);
  PartitionReader copy(target_, *range.target, range.partition);
  TRY(source_.load_offsets({original.fetcher.get()}, {.last_stable = true}));
  TRY(await_visible(target_, *copy.fetcher, range.end.target));
  const Offset source_start = original.fetcher->log_start;
  const Offset copy_start = copy.fetcher->log_start;
  // Unread records precede this copy. An earlier one may have brought them.
  if (std::max(offset, source_start) < range.begin.source)
    return Place{copy_start, copy_start >= range.begin.target};

  OffsetPair from = known && known->source <= offset ? *known : range.begin;
  const Offset bound = std::max(from.target, copy_start);
  if (offset <= from.source) return Place{bound};
  if (offset < source_start) return Place{bound, false};

  const TopicConfig& config = range.target->config;
  const bool lossy = config.compacts() || copy_start > from.target;
  std::vector<std::pair<std::uint64_t, TimestampMs>> unread;
  TRY(scan_range(original, offset, range.end.source, [&](const RecordView& r) -> Result<bool> {
    TRY_ASSIGN(const bool selected, selects_(original));
    if (selected) unread.emplace_back(contents_hash(r), r.timestamp);
    return unread.size() < (lossy ? kUnreadWindow : 1);
  }));
  if (unread.empty()) return Place{range.end.target};

  const TimestampMs oldest = std::ranges::min(unread, {}, [](auto& u) { return u.second; }).second;
  // A cluster may replace a timestamp of 0 or less.
  const bool timed = timestamps_kept_ && !config.log_append_time() && oldest > TimestampMs(0);
  const auto identity = [&](std::uint64_t contents, TimestampMs timestamp) {
    return timed ? mix(contents, static_cast<std::uint64_t>(timestamp.value())) : contents;
  };
  if (timed) {
    TRY_ASSIGN(const auto in_source, source_.offsets_for_time({original.fetcher.get()}, oldest));
    TRY_ASSIGN(const auto in_copy, target_.offsets_for_time({copy.fetcher.get()}, oldest));
    from = {std::max(from.source, in_source.at(original.at())),
            std::max(from.target, in_copy.at(copy.at()))};
  }

  std::unordered_map<std::uint64_t, std::int64_t> twins;  // read records that are identical
  for (const auto& [contents, timestamp] : unread)
    twins[identity(contents, timestamp)] = 0;
  const auto twins_of = [&](const RecordView& r) {
    return twins.find(identity(contents_hash(r), r.timestamp));
  };
  // If the copy has lost twins, passing over as many would skip an unread record.
  if (!lossy)
    TRY(scan_range(original, from.source, offset, [&](const RecordView& r) -> Result<bool> {
      const auto at = twins_of(r);
      if (at == twins.end()) return true;
      TRY_ASSIGN(const bool selected, selects_(original));
      at->second += selected ? 1 : 0;
      return true;
    }));
  Place place{bound, false};
  TRY(scan_range(copy, from.target, range.end.target, [&](const RecordView& r) -> Result<bool> {
    const auto at = twins_of(r);
    if (at == twins.end() || at->second-- > 0) return true;
    place = {r.offset};
    return false;
  }));
  return place;
}

}  // namespace spool
