#pragma once
/// The text that a program gets for a record of a topic.

#include <string>

#include "engine/consume/record_output.h"
#include "engine/programs/program_input.h"

namespace spool {

class ProgramText {
 public:
  ProgramText(const Printer& printer, const ConsumeOptions& options)
      : printer_(printer),
        has_command_(options.group.exec.has_value()),
        delimiter_(options.delimiter),
        is_value_(!has_command_ || (printer.value_as_it_stands() && !options.key_delimiter)),
        awaits_heading_(options.csv && printer.heading().empty()) {}

  /// Sets the text of the reader's `number`th record, which is `shown` after decoding. It is valid
  /// until the next call.
  void format(const PartitionReader& reader, const RecordView& shown, std::int64_t number,
              InputRecord& out) {
    out.shown_key = shown.key;
    if (is_value_) {
      out.text = shown.value.value_or(printer_.null_marker());
      if (has_command_) out.ending = delimiter_;
      if (!has_command_) out.type = find_json_type(out.text);
      return;
    }
    text_.clear();
    printer_.print(record_context(reader, shown, number), nullptr, text_);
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
  const bool is_value_;
  bool awaits_heading_;  ///< --csv '*' prints it with the first row, but each run adds its own
  std::string text_;
};

}  // namespace spool
