#pragma once
/// Comparison, arithmetic and indexing, with the types of a schema.

#include <compare>

#include "format/jq/run.h"

namespace spool::jq {

/// The order of `sort`. It is jq's, except that 64-bit integers are exact, and that typed strings
/// compare by value with numbers and with strings of the same form. A typed NaN is unordered.
[[nodiscard]] std::partial_ordering compare(Run& run, const Value& a, const Value& b);
[[nodiscard]] inline bool equal(Run& run, const Value& a, const Value& b) {
  return std::is_eq(compare(run, a, b));
}
/// What `==`, `!=` and `IN` test. It differs from equal() in that a number equals a string for
/// which `tonumber` gives its value, also inside arrays and objects. Throws MixedTimeUnits.
[[nodiscard]] bool equal_by_value(Run& run, const Value& a, const Value& b);
/// The same for `<`, `<=`, `>` and `>=`. An empty string is less than any number, as null is. A
/// number and any other text raise an error.
[[nodiscard]] std::partial_ordering order_by_value(Run& run, const Value& a, const Value& b);
/// Returns whether Run::error is from comparing `$timestamp` with a number that looks like seconds.
[[nodiscard]] bool has_met_plain_seconds(const Run& run);
[[nodiscard]] std::vector<Member> sorted_members(const Value& object);

/// A number, or the one that a typed string compares equal with.
[[nodiscard]] std::optional<long double> quantity(Run& run, const Value& value);
/// `op` is one of + - * / %.
[[nodiscard]] Value arithmetic(Run& run, char op, const Value& a, const Value& b);
/// Adds them all, in linear time.
[[nodiscard]] Value sum(Run& run, std::span<const Value> terms);
[[nodiscard]] Value split_text(Run& run, std::string_view text, std::string_view separator);
/// As string_view::find(), in linear time.
[[nodiscard]] std::size_t find_text(std::string_view text, std::string_view part,
                                    std::size_t from = 0);

/// `.[key]`. The key of a slice is an object with "start" and "end".
[[nodiscard]] Value index(Run& run, const Value& value, const Value& key);
/// Where a number leads in an array of that size. It may lie outside.
[[nodiscard]] std::int64_t element_position(long double key, std::size_t size);
/// The start and the length of a slice.
[[nodiscard]] std::pair<std::size_t, std::size_t> slice_bounds(Run& run, const Value& key,
                                                               std::size_t size);

}  // namespace spool::jq
