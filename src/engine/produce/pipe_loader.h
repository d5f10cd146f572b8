#pragma once
/// The RecordLoader of --pipe. The command gets the text byte for byte: lines and the records of
/// --record-start matter only as places where a run may end.

#include <optional>

#include "engine/produce/program_load_sink.h"
#include "engine/produce/record_loader.h"
#include "format/pattern.h"

namespace spool {

class PipeLoader final : public RecordLoader {
 public:
  /// `command` is Parts::intake.
  PipeLoader(const Parts& parts, ProgramLoadSink& command);

  void begin_input(const std::string& path, const InputFile& file, Purpose purpose) override;
  /// As in `yes | head`, a command that has had enough ends an endless input.
  bool has_had_enough() const override {
    return options_.files.empty() && options_.command.empty() && !options_.live_pipe &&
           !options_.tee && command_.program().drops_input();
  }
  void inspect(const std::string& /*path*/, std::string_view /*start*/) override {}
  void begin_run(const std::string& dialect) override { command_.file().dialect = dialect; }
  bool end_run(const Result<void>& read, std::string& dialect) override;
  bool roll_back(const TrackedFile& file) override;

 private:
  Result<bool> take_records(std::string_view text, bool eof, ParseProgress& taken) override;
  [[nodiscard]] Result<bool> skip_first_lines(std::string_view text, bool eof,
                                              ParseProgress& taken);
  [[nodiscard]] std::optional<LineSpan> feed(std::string_view text, std::size_t line_max, bool eof);
  [[nodiscard]] std::optional<LineSpan> feed_joined(std::string_view text, bool eof);

  ProgramLoadSink& command_;
  const std::size_t line_bytes_max_ = *command_.line_bytes_max();
  const bool gets_all_;  ///< one run gets the input up to its end, so a line may have any length
  std::optional<Regex> record_start_;
  LineSpan joined_;  ///< the lines that are known to belong to the record that waits for its end
  std::size_t long_line_bytes_ = 0;  ///< that the command has had of an unfinished line
  bool run_has_text_ = false;
};

}  // namespace spool
