#include "cli/offset_spec.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "cli/values.h"
#include "format/escapes.h"

namespace spool {

namespace {

using Kind = Bound::Kind;

std::optional<std::int64_t> number(std::string_view text) {
  std::int64_t n = 0;
  if (text.empty() || text.front() < '0' || text.front() > '9') return std::nullopt;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), n);
  if (problem != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return n;
}

std::optional<Bound> offset_bound(std::string_view text) {
  if (text == "start" || text == "beginning" || text == "earliest" || text == "oldest")
    return Bound{Kind::kStart, 0};
  if (text == "end" || text == "latest" || text == "newest") return Bound{Kind::kEnd, 0};
  if (text.starts_with('+'))
    if (const auto n = number(text.substr(1))) return Bound{Kind::kFromStart, *n};
  if (text.starts_with('-'))
    if (const auto n = number(text.substr(1))) return Bound{Kind::kFromEnd, *n};
  if (const auto n = number(text)) return Bound{Kind::kOffset, *n};
  return std::nullopt;
}

std::optional<Bound> time_bound(std::string_view text, TimestampMs now) {
  if (text == "start" || text == "end") return offset_bound(text);
  if (text.starts_with('-')) text.remove_prefix(1);  // rpk writes "that long ago" so
  const auto time = parse_time(text, now);
  if (!time) return std::nullopt;
  return Bound{Kind::kTime, time->value()};
}

std::ptrdiff_t colons(std::string_view text) {
  return std::count(text.begin(), text.end(), ':');
}

/// Splits at the ':' where both sides make sense; times have colons of their own. Where several
/// would do it is the one with equally many on both sides, else Errc::kUsage. An end with an @ is a
/// time, whatever the start is. False where none does.
template <class Parse>
Result<bool> split_range(std::string_view text, const Parse& parse, TimestampMs now,
                         OffsetSpec& out) {
  if (const auto whole = parse(text)) {
    out.from = whole;
    return true;
  }
  int found = 0;
  for (std::size_t at = text.find(':'); at != std::string_view::npos; at = text.find(':', at + 1)) {
    const std::string_view left = text.substr(0, at);
    const std::string_view right = text.substr(at + 1);
    if (left.empty() && right.empty()) continue;
    const auto from = left.empty() ? std::optional<Bound>() : parse(left);
    const auto until = right.empty()            ? std::optional<Bound>()
                       : right.starts_with('@') ? time_bound(right.substr(1), now)
                                                : parse(right);
    if ((!left.empty() && !from) || (!right.empty() && !until)) continue;
    out.from = from;
    out.until = until;
    if (colons(left) == colons(right)) return true;
    ++found;
  }
  if (found < 2) return found == 1;
  return fail(Errc::kUsage, fmt::format("{} can be read in several ways: put an @ before the time "
                                        "of the end too",
                                        in_quotes(text)));
}

}  // namespace

Result<OffsetSpec> parse_offset_spec(std::string_view text, TimestampMs now) {
  OffsetSpec out;
  std::string_view spec = text;
  if (const std::size_t equals = spec.find('='); equals != std::string_view::npos) {
    const auto p = number(spec.substr(0, equals));
    if (p && *p <= INT32_MAX) {
      out.partition = PartitionId(static_cast<std::int32_t>(*p));
      spec = spec.substr(equals + 1);
    }
  }
  if (spec == "stored") {
    out.stored = true;
    return out;
  }
  if (spec.starts_with("s@") || spec.starts_with("e@")) {
    if (const auto ms = number(spec.substr(2))) {
      (spec.front() == 's' ? out.from : out.until) = Bound{Kind::kTime, *ms};
      return out;
    }
  } else if (spec.starts_with('@')) {
    const auto parse = [&](std::string_view t) { return time_bound(t, now); };
    TRY_ASSIGN(const bool fits, split_range(spec.substr(1), parse, now, out));
    if (fits) return out;
  } else {
    TRY_ASSIGN(const bool fits, split_range(spec, offset_bound, now, out));
    if (fits) return out;
  }
  return fail(
      Errc::kUsage,
      fmt::format("{} is no offset: start, end, N, -N, +N, N:M, :N, @TIME, @TIME:TIME, s@MS, e@MS, "
                  "or P= in front of one of these",
                  in_quotes(text)));
}

Result<Bound> parse_bound(std::string_view text, TimestampMs now) {
  if (text.starts_with('@')) {
    if (const auto time = time_bound(text.substr(1), now)) return *time;
  } else if (const auto offset = offset_bound(text)) {
    return *offset;
  } else if (const auto time = parse_time(text, now)) {
    return Bound{Kind::kTime, time->value()};
  }
  return fail(Errc::kUsage,
              fmt::format("{} is neither an offset nor a time (2026-01-31, 2026-01-31T14:00, "
                          "14:00, 'yesterday 14:00', 6h for that long ago, @EPOCH)",
                          in_quotes(text)));
}

}  // namespace spool
