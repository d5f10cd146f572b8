#pragma once
/// The whole output of one command of --exec or --pipe, on its way to records or standard output.

#include <optional>
#include <string>

#include "engine/programs/process.h"
#include "engine/programs/result_builder.h"

namespace spool {

/// Borrows everything. Not thread-safe.
class CommandOutput {
 public:
  CommandOutput(const RunnerOptions& rules, ResultBuilder& records, const ResultOrigin& origin,
                ResultBuilder::Pass pass)
      : rules_(rules), records_(records), origin_(origin), pass_(pass) {}

  /// Removes the whole records from the front of `text`, and with `eof` all of it.
  [[nodiscard]] Result<void> take(Buffer& text, bool eof);

 private:
  [[nodiscard]] Result<void> begin();
  void note_doubt(KeepReason doubt) const;

  const RunnerOptions& rules_;
  ResultBuilder& records_;
  const ResultOrigin& origin_;
  const ResultBuilder::Pass pass_;
  std::optional<Framer> framer_;  ///< from the first byte on
  std::string header_;            ///< of an earlier run's CSV, until the first line is seen
  bool mid_record_ = false;       ///< the framer has searched the start of the text already
};

/// Set if output beyond it is certain to be refused as a record.
[[nodiscard]] std::optional<Process::LineLimit> line_limit_of(const FramingOptions& framing);
/// For the command of the option `flag`, which has exceeded that limit.
[[nodiscard]] Error line_limit_error(std::string_view flag, const FramingOptions& framing);

/// Prints what a command with Process::Output::kKept has written. Of a `cut_off` one, a last
/// line without its end is left out, since the output of another would continue it.
[[nodiscard]] Result<void> print_kept_output(Process& command, bool raw, bool cut_off = false);

}  // namespace spool
