#pragma once
/// What --where, or a program of -J --jq, does with a tombstone. Neither can run without a value,
/// so this follows it with the value unknown, and evaluates each part that does not use the value.
/// `$value == null` is true, and does not count as a use.

#include <optional>
#include <vector>

#include "format/jq/run.h"
#include "format/jq/syntax.h"

namespace spool::jq {

/// A result that the deleted record may have had.
struct TombstoneResult {
  /// Those of its topic, partition, key and headers that are known.
  std::vector<Member> fields;
  /// `$value == null` has chosen a branch that gives a value, so the result is no tombstone.
  /// `fields` then has all known fields, including that value.
  bool has_value = false;
  /// Results with the same number exist under the same condition on the value; 0 stands for none.
  int condition = 0;
  bool has_unknown_topic = false;
  bool has_unknown_key = false;
  bool has_unknown_partition = false;
};

// These raise an error if the program fails for every value. `run` must have no value to parse.

/// A key such as `.id // $key` counts as known: the program says what to use without the field.
[[nodiscard]] std::vector<TombstoneResult> follow_tombstone(Run& run, const Program& program);
/// Returns the result of a path such as that of --key-from, by the same rule. It is nullopt unless
/// there is exactly one, whatever the value was.
[[nodiscard]] std::optional<Value> follow_key(Run& run, const Program& program);
/// Returns whether some value may make a result of the filter true.
[[nodiscard]] bool may_be_true(Run& run, const Program& program);

}  // namespace spool::jq
