#pragma once
/// Prints the record that a reader stands at, as consume does.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "backend/partition_reader.h"
#include "engine/output_formats/printer.h"
#include "runtime/output.h"

namespace spool {

/// A larger value is written from where it stands.
inline constexpr std::size_t kLargeValue = std::size_t{1} << 20;

/// What there is to print of a record, the `number`th.
/// `record` is that record or its decoded form.
[[nodiscard]] RecordContext record_context(const FetchedRecord& stored, const RecordView& record,
                                           std::int64_t number);
/// False when writing or JsonQuery::check_appends() has failed.
[[nodiscard]] bool print_record(const RecordContext& context, const JsonResults* results,
                                const Printer& printer, Output& output);

/// The values of the records, for a printer that prints nothing else. `before_large` is called
/// before the output gets one that it takes at once, `after_each` behind each: false ends it. False
/// when that did, or writing has failed.
template <class BeforeLarge, class AfterEach>
[[nodiscard]] bool print_values(RecordIterator& records, const Printer& printer, Output& output,
                                BeforeLarge&& before_large, AfterEach&& after_each) {
  std::optional<std::string_view> value;
  while (records.next_value(value)) {
    if (output.escapes()) {
      output.text() += value.value_or(printer.null_marker());
      printer.print_after_value(output.text());
    } else if (value && value->size() > kLargeValue) {
      before_large();
      if (!output.write_through(*value)) return false;
      printer.print_after_value(output.text());
    } else {
      printer.print_plain(value, records.block_end(), output.block());
    }
    if (!after_each()) return false;
  }
  return true;
}

}  // namespace spool
