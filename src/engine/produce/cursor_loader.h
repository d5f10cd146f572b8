#pragma once
/// Loads the output of the user's command for `spool produce --cursor-from`. CursorCommand runs the
/// command, perhaps repeatedly. This RecordLoader parses the output of each run, and drops the
/// records that an earlier run has stored.

#include "engine/produce/input_decoder.h"
#include "engine/produce/record_loader.h"

namespace spool {

/// Serves one attempt, on one thread. It borrows `command` and `counted`, which outlast the
/// attempt.
class CursorLoader final : public RecordLoader {
 public:
  CursorLoader(const Parts& parts, CursorCommand& command, CountedBadRecords& counted)
      : RecordLoader(parts),
        command_(command),
        counted_(counted),
        decoder_(framer_, options_, parts.engine.reporter) {}

  /// Runs the command as often as the options say, and stores the new records of each run. Call it
  /// once, after LoadSink::start().
  [[nodiscard]] Result<void> run();

 private:
  Result<bool> is_new(const ParsedRecord& parsed) override;
  Result<bool> is_new_text(std::string_view text) override;
  void on_selected() override { command_.current().on_selected(); }
  /// Parses and removes the complete records in `text`. The bytes from `old` on are new, and are
  /// first converted to UTF-8.
  [[nodiscard]] Result<void> parse_output(Buffer& text, std::size_t old, bool eof);

  CursorCommand& command_;
  CountedBadRecords& counted_;
  InputDecoder decoder_;
};

}  // namespace spool
