#pragma once
/// Handles what one run of --exec or --pipe has printed. If results are stored in a topic,
/// CommandOutput splits the text into records and passes them to the ResultBuilder. Otherwise
/// print_captured_output() copies it to standard output. ExecRunner and PipeRunner call both.

#include <optional>
#include <string>

#include "engine/programs/process.h"
#include "engine/programs/result_builder.h"

namespace spool {

/// Parses the output of one run, once. With Pass::kValidate it only checks the records, and with
/// Pass::kAdd it adds them to the open transaction. It borrows its arguments, and is not
/// thread-safe.
///
/// If the output is CSV and the run continues a file, the header of the earlier run applies. A
/// first line that repeats that header is not stored.
class CommandOutput {
 public:
  CommandOutput(const RunnerOptions& rules, ResultBuilder& records, const ResultOrigin& origin,
                ResultBuilder::Pass pass)
      : rules_(rules), records_(records), origin_(origin), pass_(pass) {}

  /// Makes records from the front of `text`, and removes what it has used. An incomplete last
  /// record stays for the next call, unless `eof` says that the output ends here. Fails at the
  /// first bad record that is not skipped; earlier records have then been added. If the command
  /// printed nothing for a tombstone, --keep-metadata may forward the tombstone.
  [[nodiscard]] Result<void> parse(Buffer& text, bool eof);

 private:
  [[nodiscard]] Result<void> begin();
  void report_keep_reason(KeepReason reason) const;

  const RunnerOptions& rules_;
  ResultBuilder& records_;
  const ResultOrigin& origin_;
  const ResultBuilder::Pass pass_;
  std::optional<Framer> framer_;  ///< It splits the text, and is made when the first byte arrives.
  std::string header_;  ///< It holds an earlier run's CSV header, until the first line is seen.
  bool mid_record_ = false;  ///< The framer has already searched the incomplete record in `text`.
};

/// Returns a line length beyond which output is certain to be refused as a record, so that the
/// command can be stopped early. There is a limit only if `framing` splits the output at a
/// delimiter, parses it as JSON, or takes it as one record. Returns nullopt otherwise, and with
/// --on-bad skip.
[[nodiscard]] std::optional<Process::LineLimit> line_limit_of(const FramingOptions& framing);
/// Returns the error for a command that has exceeded that limit. `flag` is its option, such as
/// --exec.
[[nodiscard]] Error line_limit_error(std::string_view flag, const FramingOptions& framing);

/// Copies the output of a command with Process::Output::kCaptured to standard output. Unless `raw`
/// is set, control characters are escaped on a terminal. Set `cut_off` for a failed run: an
/// unfinished last line is then left out, since the next run's output would continue that line.
[[nodiscard]] Result<void> print_captured_output(Process& command, bool raw, bool cut_off = false);

}  // namespace spool
