#pragma once
/// Formats a topic's record as the text that the user's program reads, in consume and replay. A
/// command gets what consume would print with the same options, such as --csv, -J (JSON) or -K (a
/// key delimiter). Without a command, as for --jq, the text is just the value.

#include <string>

#include "engine/output_formats/record_output.h"
#include "engine/stages/core/program_input.h"

namespace spool {

/// Formats one record at a time. It borrows the printer, and is not thread-safe.
class ProgramText {
 public:
  ProgramText(const Printer& printer, const ConsumeOptions& options)
      : printer_(printer),
        has_command_(options.group.has_command()),
        delimiter_(options.delimiter),
        is_value_(!has_command_ || (printer.value_as_it_stands() && !options.key_delimiter)),
        awaits_heading_(options.csv && printer.heading().empty()) {}

  /// Sets `out.text` and `out.decoded_key`. If the text lacks its delimiter, that goes in
  /// `out.ending`, which saves copying the value. `decoded` is the reader's current record after
  /// any schema was applied, and `number` counts the records from 1. The text is valid until the
  /// next call, and only as long as `decoded`.
  void format(const PartitionReader& reader, const RecordView& decoded, std::int64_t number,
              InputRecord& out) {
    out.decoded_key = decoded.key;
    if (is_value_) {
      out.text = decoded.value.value_or(printer_.null_marker());
      if (has_command_) out.ending = delimiter_;
      if (!has_command_) out.type = find_json_type(out.text);
      return;
    }
    text_.clear();
    printer_.print(record_context(reader, decoded, number), nullptr, text_);
    out.text = text_;
    if (awaits_heading_ && !text_.empty()) {
      out.text.remove_prefix(printer_.heading().size());
      awaits_heading_ = false;
    }
  }

 private:
  const Printer& printer_;
  const bool has_command_;
  const std::string delimiter_;
  const bool is_value_;  ///< The text is the value itself, so the printer is not needed.
  /// With --csv '*', the printer puts the header line before the first row. format() must remove it
  /// there, because the runner adds it to each run.
  bool awaits_heading_;
  std::string text_;
};

}  // namespace spool
