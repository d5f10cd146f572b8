#pragma once
/// Applies a RecordFilter to the records of produce, which are not stored yet and may be in a file
/// that --after is about to delete.

#include <vector>

#include "backend/producer.h"
#include "engine/consume/record_filter.h"
#include "format/field_evidence.h"

namespace spool {

/// Not thread-safe.
class InputFilter {
 public:
  /// Borrows `filter`. `reads_table`: each value is a row, and so has all the columns. `has_jq`:
  /// --jq gets the records that pass.
  InputFilter(const RecordFilter& filter, bool reads_table, bool has_jq)
      : filter_(filter), reads_table_(reads_table), has_jq_(has_jq) {}

  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    kFilteredInDoubt,  ///< --where has compared text with a number, or tested a missing column
  };
  /// An error makes the record a bad one. `evidence` is that of its file, or null.
  [[nodiscard]] Result<Verdict> test(const ProducerRecord& record, std::string_view topic,
                                     FieldEvidence* evidence);

 private:
  const RecordFilter& filter_;
  const bool reads_table_;
  const bool has_jq_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
