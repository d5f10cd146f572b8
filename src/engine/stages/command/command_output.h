#pragma once
/// Handles what one run of --exec or --pipe has printed. If results are stored in a topic,
/// CommandOutput splits the text into records and passes them to the ResultBuilder. Otherwise
/// print_captured_output() copies it to standard output. ExecRunner and PipeRunner call both.

#include <optional>
#include <string>

#include "engine/child_processes/process.h"
#include "engine/stages/results/result_builder.h"

namespace spool {

/// Parses the output of one run, once. With Pass::kValidate it only checks the records, and with
/// Pass::kAdd it adds them to the open transaction. `origin` is the input that the run has read.
/// The class borrows its arguments, and is not thread-safe.
///
/// A file may be processed in several runs, of which only the first prints a CSV header. That
/// header then applies to the later runs too. If a later run repeats the header, that line is not
/// stored.
class CommandOutput {
 public:
  CommandOutput(const RunnerOptions& rules, ResultBuilder& records, const ResultOrigin& origin,
                ResultBuilder::Pass pass)
      : rules_(rules), records_(records), origin_(origin), pass_(pass) {}

  /// Makes records from the front of `text`, and removes what it has used. An incomplete last
  /// record stays for the next call, unless `eof` says that the output ends here. Fails at the
  /// first bad record that is not skipped; earlier records have then been added. If the command
  /// printed nothing for a tombstone, the tombstone may be forwarded.
  [[nodiscard]] Result<void> parse(Buffer& text, bool eof);

 private:
  [[nodiscard]] Result<void> begin();

  const RunnerOptions& rules_;
  ResultBuilder& records_;
  const ResultOrigin& origin_;
  const ResultBuilder::Pass pass_;
  std::optional<Framer> framer_;  ///< It splits the text, and is made when the first byte arrives.
  std::string header_;  ///< It holds an earlier run's CSV header, until the first line is seen.
  /// The output has yet to show whether it begins with indented JSON, which is refused.
  bool may_be_indented_ = rules_.framing.assumes_lines();
  bool mid_record_ = false;  ///< The framer has already searched the incomplete record in `text`.
};

/// Returns the error for a command whose output begins with indented JSON.
[[nodiscard]] Error indented_output_error(const RunnerOptions& rules);

/// Copies the output of a command with Process::Output::kCaptured to standard output. Unless `raw`
/// is set, control characters are escaped on a terminal. Set `cut_off` for a failed run: an
/// unfinished last line is then left out, since the next run's output would continue that line.
[[nodiscard]] Result<void> print_captured_output(Process& command, bool raw, bool cut_off = false);

}  // namespace spool
