#pragma once
/// Gives the input of `spool produce --pipe` to the user's command byte for byte. A run is one
/// execution of that command.
///
/// The input is not parsed: options such as --input apply to the command's output. The loader only
/// looks for the points at which a run may end. These are the ends of lines, or with --record-start
/// the ends of multi-line records.

#include <optional>

#include "engine/produce/program_load_sink.h"
#include "engine/produce/record_loader.h"
#include "format/pattern.h"

namespace spool {

/// For each input, call begin_input(), begin_run(), the inherited parse functions and end_run().
/// The text goes to one run, or with --batch to several. The loader serves one attempt, on one
/// thread.
class PipeLoader final : public RecordLoader {
 public:
  /// `command` is the sink that feeds the user's command. It must be the same object as
  /// Parts::sink.
  PipeLoader(const Parts& parts, ProgramLoadSink& command);

  /// Begins an input, which messages call `path`. `purpose` says why it is read, such as to load it
  /// or to skip it.
  void begin_input(const std::string& path, const InputFile& file, Purpose purpose) override;
  /// Returns true once the command has stopped reading spool's standard input, so that an endless
  /// input ends as in `yes | head`. It is always false with -f (--follow) or -T (--tee).
  bool drops_rest_of_input() const override {
    const bool reads_stdin = options_.files.empty() && options_.command.empty();
    return reads_stdin && !options_.live_pipe && !options_.tee && command_.program().drops_input();
  }
  /// Gives no hints about the start of the input, because only the command interprets that text.
  void inspect(const std::string& /*path*/, std::string_view /*start*/) override {}
  /// Begins a run. `dialect` is the separator and header of the CSV that the command has printed
  /// for earlier text of this file, so that the new output is parsed in the same way.
  void begin_run(const std::string& dialect) override { command_.file().dialect = dialect; }
  /// Ends the run, and sets `dialect` to that of its output. `read` is the result of reading the
  /// input: an error means that the command's text is incomplete. Returns false if the load must
  /// stop.
  bool end_run(const Result<void>& read, std::string& dialect) override;
  /// Drops the results of an atomic file. Returns false if that is too late, because they did not
  /// all wait in memory. The caller must then abandon the transaction.
  bool roll_back(const TrackedFile& file) override;

 private:
  Result<bool> parse_records(std::string_view text, bool eof, ParseProgress& progress) override;
  [[nodiscard]] Result<bool> skip_first_lines(std::string_view text, bool eof,
                                              ParseProgress& progress);
  [[nodiscard]] std::optional<LineSpan> feed(std::string_view text, std::size_t line_max, bool eof);
  [[nodiscard]] std::optional<LineSpan> feed_joined(std::string_view text, bool eof);

  ProgramLoadSink& command_;
  const std::size_t line_bytes_max_ = *command_.line_bytes_max();
  /// If true, one run gets the input up to its end, so a line may have any length. If false, a line
  /// that exceeds `line_bytes_max_` is a bad record.
  const bool gets_all_;
  std::optional<Regex> record_start_;
  LineSpan joined_;  ///< The lines so far of the multi-line record that is waiting for its end.
  std::size_t long_line_bytes_ = 0;  ///< The bytes of an unfinished line that were already sent.
  bool run_has_text_ = false;  ///< The present run has had text; if not, ending it does nothing.
};

}  // namespace spool
