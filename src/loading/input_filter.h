#pragma once
/// Applies a RecordFilter to the records of produce, which are not stored yet and may be in a file
/// that --after is about to delete.

#include <vector>

#include "backend/producer.h"
#include "reading/record_filter.h"

namespace spool {

/// Not thread-safe.
class InputFilter {
 public:
  /// Borrows `filter`. `reads_table`: each value is a row, and so has all the columns.
  InputFilter(const RecordFilter& filter, bool reads_table)
      : filter_(filter), reads_table_(reads_table) {}

  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    kFilteredInDoubt,  ///< --where has compared text with a number, or tested a missing column
  };
  /// An error makes the record a bad one.
  [[nodiscard]] Result<Verdict> test(const ProducerRecord& record, std::string_view topic);

 private:
  const RecordFilter& filter_;
  const bool reads_table_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
