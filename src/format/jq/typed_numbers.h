#pragma once
/// Numbers that remember where they come from: exact results of a schema's decimals, and times with
/// a known unit. They print as any other number.

#include <compare>
#include <optional>
#include <string>

#include "format/jq/value.h"
#include "record/record.h"

namespace spool::jq {

/// A schema's decimal, or an exact result of one.
[[nodiscard]] bool is_decimal(const Value& value);
/// `a op b`, if `op` is one of + - * and neither side is a double. The result is a decimal.
[[nodiscard]] std::optional<Value> exact_result(char op, const Value& a, const Value& b,
                                                Arena& arena);
enum class Rounding : std::uint8_t { kFloor, kCeiling, kNearest, kTowardsZero };
/// A decimal as a whole one; kNearest takes a half away from zero. nullopt beyond the limit for
/// decimals.
[[nodiscard]] std::optional<Value> rounded_decimal(const Value& decimal, Rounding how,
                                                   Arena& arena);
/// nullopt if a side is a double.
[[nodiscard]] std::optional<std::strong_ordering> exact_order(const Value& a, const Value& b);

enum class TimeUnit : std::uint8_t { kDays, kSeconds, kMilliseconds, kMicroseconds, kNanoseconds };
/// Of a time since 1970.
[[nodiscard]] std::optional<TimeUnit> unit_of(const Value& value);
[[nodiscard]] Value with_unit(Value number, std::optional<TimeUnit> unit);
/// The value of `$timestamp`.
[[nodiscard]] Value record_time(TimestampMs time);
[[nodiscard]] bool is_record_time(const Value& value);

/// Thrown, so that no `try` of the program can catch it: the program is wrong for every record.
struct MixedTimeUnits {
  TimeUnit first;
  TimeUnit second;

  [[nodiscard]] std::string what() const;
};
/// Throws if both units are known, and differ.
void check_units(std::optional<TimeUnit> a, std::optional<TimeUnit> b);

}  // namespace spool::jq
