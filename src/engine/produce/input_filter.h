#pragma once
/// Applies --where and --grep in `spool produce`. RecordLoader uses it for the input, and
/// ResultHooks for the output of --pipe. Besides filtering, it looks for signs of a mistyped
/// expression, so that --after does not delete a file whose records were dropped by mistake.

#include <vector>

#include "backend/producer.h"
#include "engine/consume/record_filter.h"
#include "format/field_evidence.h"

namespace spool {

/// Wraps a RecordFilter. It is not thread-safe.
class InputFilter {
 public:
  /// Borrows `filter`. `reads_table` says that each value is a CSV row, and so has all the columns.
  /// `has_jq` says that --jq follows the filter. A record that passes is then no proof yet that its
  /// file has given data (FieldEvidence::gave_data).
  InputFilter(const RecordFilter& filter, bool reads_table, bool has_jq)
      : filter_(filter), reads_table_(reads_table), has_jq_(has_jq) {}

  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    /// The record is dropped, but --where compared text with a number or tested a missing column.
    kFilteredByLikelyTypo,
  };
  /// Tests a record for the target `topic`. `evidence`, which may be null, collects the fields that
  /// the filter has found or missed in the record's file. An error, as for a value that is not
  /// JSON, means that the record is bad. A blank value is only filtered out.
  [[nodiscard]] Result<Verdict> test(const ProducerRecord& record, std::string_view topic,
                                     FieldEvidence* evidence);

 private:
  const RecordFilter& filter_;
  const bool reads_table_;
  const bool has_jq_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
