#pragma once
/// What --where and --jq have met in the records of one file, during one attempt to load it.

#include <cstdint>

namespace spool {

struct FieldEvidence {
  /// What is saved about the text that earlier attempts have read.
  enum class Earlier : std::uint8_t { kNoText, kClear, kLackedData };

  Earlier earlier = Earlier::kNoText;
  // A bit for each field or pattern that the job's expressions need.
  std::uint64_t needed = 0;
  std::uint64_t found = 0;
  std::uint64_t missed = 0;
  bool gave_nulls = false;  ///< or objects of nulls
  bool gave_data = false;

  /// Whether no further record can make lacks_data() true.
  [[nodiscard]] bool is_settled() const { return gave_data || found == needed; }
  /// Whether the file has given nothing but nulls, and a needed field is in none of its records.
  /// Unless the evidence `is_complete`, the records that are still on their way may show that.
  [[nodiscard]] bool lacks_data(bool is_complete) const {
    if (is_settled()) return false;
    const bool misses = (missed & ~found) != 0;
    // A filter may well drop all the new lines of a log.
    if (earlier == Earlier::kClear) return misses && gave_nulls;
    return misses || earlier == Earlier::kLackedData || !is_complete;
  }
};

}  // namespace spool
