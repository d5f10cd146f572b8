#pragma once
/// Narrows a search for an equal value in a long list, for `IN` and the subtraction of arrays.

#include <span>

#include "format/jq/run.h"

namespace spool::jq {

/// Orders the values by a hash that agrees with equal_by_value(), and so also with equal(). For
/// example, 7, 7.0 and "7" have the same hash. It is immutable, and so thread-safe.
class ValueIndex {
 public:
  /// Borrows the run's arena.
  ValueIndex(Run& run, std::span<const Value> values);
  /// Returns values that include all that equal `wanted`; the caller compares them. It returns the
  /// whole list if a side is a time, because a time has many spellings.
  [[nodiscard]] std::span<const Value> candidates(Run& run, const Value& wanted) const;

 private:
  std::span<const Value> values_;
  std::span<const std::size_t> hashes_;  ///< of `values_`; empty if one of them has no hash
};

}  // namespace spool::jq
