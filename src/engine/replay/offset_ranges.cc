#include "engine/replay/offset_ranges.h"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text_file.h"

namespace spool {
namespace {

using Range = OffsetRanges::Range;

Range merged(const Range& a, const Range& b) {
  const auto selects = [](const Range& r) { return r.end.source > r.begin.source; };
  const bool same_filter = a.filter == b.filter || !selects(a) || !selects(b);
  return {a.begin, b.end, a.records < 0 || b.records < 0 ? -1 : a.records + b.records,
          a.shared || b.shared, !same_filter ? 0 : (selects(a) ? a : b).filter};
}

}  // namespace

OffsetRanges::OffsetRanges(OffsetPair begin, OffsetPair end, std::uint32_t filter) : begin_(begin) {
  if (end.source > begin.source && end.target >= begin.target)
    ranges_.push_back({begin, end, -1, true, filter});
}

void OffsetRanges::append(const Range& range) {
  CHECK(range.end.source >= range.begin.source && range.end.target >= range.begin.target);
  // A merge loses nothing if offsets map one to one in both.
  const auto plain = [](const Range& r) { return r.whole() && r.dense(); };
  if (!ranges_.empty() && plain(ranges_.back()) && plain(range)) {
    ranges_.back() = merged(ranges_.back(), range);
  } else {
    ranges_.push_back(range);
  }
}

void OffsetRanges::add(Offset source_end, Offset base, std::int64_t records, std::uint32_t filter,
                       bool after_marker) {
  if (base < end().target) {
    if (source_end <= end().source) return;      // These records were reported before.
    *this = OffsetRanges({end().source, base});  // The target has lost the earlier records.
  }
  const OffsetPair from{end().source, base};
  if (const std::int64_t gap = base - end().target; gap > 0)
    append({end(), from, 0, gap > (after_marker ? 1 : 0), filter});
  // Records that are sent a second time count as another writer's.
  const bool again = source_end - from.source < records;
  append({from,
          {std::max(source_end, from.source), base + records},
          again ? 0 : records,
          again,
          filter});
}

void OffsetRanges::skip_to(Offset source, std::uint32_t filter) {
  if (source > end().source) append({end(), {source, end().target}, 0, false, filter});
}

void OffsetRanges::shrink(std::size_t ranges_max) {
  CHECK(ranges_max > 0);
  while (ranges_.size() > ranges_max) {
    // A range that others have written to is merged with an unshared one last.
    const auto cost = [&](std::size_t i) {
      const Range both = merged(ranges_[i], ranges_[i + 1]);
      return std::pair(ranges_[i].shared != ranges_[i + 1].shared,
                       static_cast<double>(both.end.target - both.begin.target) /
                           static_cast<double>(end().target - both.end.target + 1));
    };
    std::size_t best = 0;
    for (std::size_t i = 1; i + 1 < ranges_.size(); ++i)
      if (cost(i) < cost(best)) best = i;
    ranges_[best] = merged(ranges_[best], ranges_[best + 1]);
    ranges_.erase(ranges_.begin() + static_cast<std::ptrdiff_t>(best) + 1);
  }
}

/// The line has the two begin offsets, and then
/// `SOURCE-OFFSETS,TARGET-OFFSETS,RECORDS,SHARED,FILTER` for each range.
std::string OffsetRanges::text() const {
  std::string out = fmt::format("{} {}", begin_.source.value(), begin_.target.value());
  for (const Range& r : ranges_)
    fmt::format_to(std::back_inserter(out), " {},{},{},{:d},{}", r.end.source - r.begin.source,
                   r.end.target - r.begin.target, r.records, r.shared, r.filter);
  return out;
}

std::optional<OffsetRanges> OffsetRanges::parse(std::string_view text) {
  std::int64_t source = 0;
  std::int64_t target = 0;
  if (!number(take_field(text), source) || !number(take_field(text), target)) return std::nullopt;
  if (source < 0 || target < 0) return std::nullopt;
  const auto fits = [](std::int64_t n, Offset at) { return n >= 0 && n < INT64_MAX - at.value(); };
  OffsetRanges out({Offset(source), Offset(target)});
  while (!text.empty()) {
    std::string_view fields = take_field(text);
    const auto next = [&](auto& n) { return number(take_field(fields, ','), n); };
    Range r{out.end(), {}};
    int shared = 0;
    const bool has_lengths = next(source) && next(target);
    const bool has_all_fields = has_lengths && next(r.records) && next(shared) && next(r.filter);
    const bool lengths_fit = fits(source, r.begin.source) && fits(target, r.begin.target);
    if (!has_all_fields || !lengths_fit || r.records > target) return std::nullopt;
    r.end = {r.begin.source + source, r.begin.target + target};
    r.shared = shared != 0;
    out.ranges_.push_back(r);
  }
  return out;
}

}  // namespace spool
