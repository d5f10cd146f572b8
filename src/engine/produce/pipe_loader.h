#pragma once
/// The RecordLoader of `spool produce --pipe`. It gives the input to the user's command byte for
/// byte; the options for framing apply to the command's output. Lines, and the multi-line records
/// of --record-start, matter here only as the places where one run of the command may end.

#include <optional>

#include "engine/produce/program_load_sink.h"
#include "engine/produce/record_loader.h"
#include "format/pattern.h"

namespace spool {

/// Serves one attempt, on one thread. RecordLoader and TextSink describe the overrides.
class PipeLoader final : public RecordLoader {
 public:
  /// `command` must be the same object as Parts::sink.
  PipeLoader(const Parts& parts, ProgramLoadSink& command);

  void begin_input(const std::string& path, const InputFile& file, Purpose purpose) override;
  /// Returns true once the command has stopped reading standard input, so that an endless input
  /// ends as in `yes | head`. It is false with -f or -T.
  bool drops_rest_of_input() const override {
    const bool reads_stdin = options_.files.empty() && options_.command.empty();
    return reads_stdin && !options_.live_pipe && !options_.tee && command_.program().drops_input();
  }
  void inspect(const std::string& /*path*/, std::string_view /*start*/) override {}
  void begin_run(const std::string& dialect) override { command_.file().dialect = dialect; }
  bool end_run(const Result<void>& read, std::string& dialect) override;
  bool roll_back(const TrackedFile& file) override;

 private:
  Result<bool> parse_records(std::string_view text, bool eof, ParseProgress& progress) override;
  [[nodiscard]] Result<bool> skip_first_lines(std::string_view text, bool eof,
                                              ParseProgress& progress);
  [[nodiscard]] std::optional<LineSpan> feed(std::string_view text, std::size_t line_max, bool eof);
  [[nodiscard]] std::optional<LineSpan> feed_joined(std::string_view text, bool eof);

  ProgramLoadSink& command_;
  const std::size_t line_bytes_max_ = *command_.line_bytes_max();
  /// One run gets the input up to its end, so a line may have any length. Otherwise a line that
  /// exceeds `line_bytes_max_` is a bad record.
  const bool gets_all_;
  std::optional<Regex> record_start_;
  LineSpan joined_;  ///< The lines so far of the multi-line record that is waiting for its end.
  std::size_t long_line_bytes_ = 0;  ///< The bytes of an unfinished line that were already sent.
  bool run_has_text_ = false;  ///< The present run has had text; if not, ending it does nothing.
};

}  // namespace spool
