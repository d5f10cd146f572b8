#pragma once
/// Applies --where and --grep in `spool produce`, to the input or to the output of --pipe.
///
/// It also looks for signs of a mistyped expression. --after removes an input file once it is
/// loaded, and must not do so if a typing error has filtered out the file's records.

#include <vector>

#include "backend/producer.h"
#include "engine/consume/record_filter.h"
#include "format/field_evidence.h"

namespace spool {

/// Wraps a RecordFilter. It is not thread-safe.
class InputFilter {
 public:
  /// Borrows `filter`. The two flags affect only the search for typing errors:
  /// - `reads_table`: the values are CSV rows. Every row has every column, so a missing field
  ///   suggests a typing error.
  /// - `has_jq`: the records that pass go on to --jq, which may still drop them. So test() does not
  ///   take a passing record as proof that its file has yielded data.
  InputFilter(const RecordFilter& filter, bool reads_table, bool has_jq)
      : filter_(filter), reads_table_(reads_table), has_jq_(has_jq) {}

  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    /// The record is dropped, and --where has done one of these suspicious things:
    /// - It compared text with a number.
    /// - It called capture() or match() on text that did not match.
    /// - It read a missing field. This counts only with `reads_table`.
    kFilteredByLikelyTypo,
  };
  /// Tests a record that is bound for `topic`. An error means that the record is bad, as when
  /// --where meets a value that is not JSON. A blank value is filtered out instead.
  ///
  /// `evidence` belongs to the record's file, and may be null. test() notes there which fields the
  /// filter has found or missed, and whether the file has yielded data.
  [[nodiscard]] Result<Verdict> test(const ProducerRecord& record, std::string_view topic,
                                     FieldEvidence* evidence);

 private:
  const RecordFilter& filter_;
  const bool reads_table_;
  const bool has_jq_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
