#pragma once
/// The RecordLoader of --cursor-from. It takes the output of each run of a CursorCommand, and drops
/// the records that an earlier run has given.

#include "engine/produce/input_decoder.h"
#include "engine/produce/record_loader.h"

namespace spool {

class CursorLoader final : public RecordLoader {
 public:
  CursorLoader(const Parts& parts, CursorCommand& command, CountedBadRecords& tally)
      : RecordLoader(parts),
        command_(command),
        tally_(tally),
        decoder_(framer_, options_, parts.common.reporter) {}

  [[nodiscard]] Result<void> run();

 private:
  Result<bool> is_new(const ParsedRecord& parsed) override;
  Result<bool> is_new_text(std::string_view text) override;
  void note_selected() override { command_.current().note_selected(); }
  [[nodiscard]] Result<void> take_output(Buffer& text, std::size_t old, bool eof);

  CursorCommand& command_;
  CountedBadRecords& tally_;
  InputDecoder decoder_;
};

}  // namespace spool
