#pragma once
/// Loads the output of the user's command for `spool produce --cursor-from`. Such a command polls
/// something like an API for the records since a cursor, such as the last timestamp seen.
/// CursorCommand runs the command, perhaps repeatedly. The outputs may overlap, so this class
/// parses each output and drops the records that an earlier run has stored.

#include "engine/produce/program_load_sink.h"
#include "engine/produce/record_loader.h"
#include "engine/sources/cursor/page_cutter.h"

namespace spool {

/// Serves one attempt, on one thread. It borrows `command`, and also `counted`, which remembers the
/// bad records that are already reported. Both outlast the attempt. `program` is the sink if there
/// is --jq, and else null.
class CursorLoader final : public RecordLoader {
 public:
  CursorLoader(const Parts& parts, CursorCommand& command, CountedBadRecords& counted,
               ProgramLoadSink* program)
      : RecordLoader(parts), command_(command), counted_(counted), program_(program) {}

  /// Runs the command as often as the options say, and stores the new records of each run. Call it
  /// once, after LoadSink::start().
  [[nodiscard]] Result<void> run();

 private:
  /// Returns true if the record is to be stored, and false if it is a repeat or is bad.
  Result<bool> is_new(const ParsedRecord& parsed) override;
  /// Returns false if the malformed `text` is a repeat, and so needs no dead letter.
  Result<bool> is_new_text(std::string_view text) override;
  /// Leaves out the items that a page repeats.
  std::optional<std::string_view> new_value(const ParsedRecord& parsed) override {
    const auto& trimmed = command_.current().trimmed_page();
    return trimmed ? *trimmed : parsed.value;
  }
  /// Tells the current run, and the runner of --jq, that a record has passed the filters.
  void on_selected() override;
  /// With --paged, stops after the entries that the PageCutter has released.
  Result<bool> parse_records(std::string_view text, bool eof, ParseProgress& progress) override;
  [[nodiscard]] FramingOptions page_framing();
  void begin_output();
  /// Implements CursorCommand::Sink::measure.
  [[nodiscard]] Result<CursorRun> measure(Process& command, const CursorRun& start,
                                          const std::function<bool(const CursorRun&)>& is_enough);
  [[nodiscard]] Result<void> collect_results();
  /// Parses and removes the complete records in `text`. The bytes from index `old` on are new, and
  /// are first converted to UTF-8. `eof` says that the run's output ends here.
  [[nodiscard]] Result<void> parse_output(Buffer& text, std::size_t old, bool eof);

  CursorCommand& command_;
  CountedBadRecords& counted_;
  ProgramLoadSink* const program_;
  TextDecoder decoder_;
  std::optional<PageCutter> page_;  ///< It is set with --paged.
  std::int64_t entries_ = 0;        ///< The page's parsed records, including malformed ones.
  bool met_entry_ = false;          ///< The framer's last step has found an entry.
};

}  // namespace spool
