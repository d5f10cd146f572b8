#pragma once
/// Decides which diagnostics a command prints, so that a healthy job under cron is silent. The
/// console's Reporter passes every diagnostic here, and its Level decides:
///
/// - Errors, warnings and answers (lines that the user asked for) are always printed.
/// - Events (unusual, but handled) are printed unless --quiet is given.
/// - Routine messages (normal outcomes) are printed on a terminal or with -v, unless --quiet.
/// - Advice (on how the command is written) is like a routine message, but a job's first run prints
///   it even without a terminal. Repeats of the same advice are dropped. To bound the memory, the
///   remembered texts are forgotten whenever there are 1,000.
/// - Details are printed only with -v.
///
/// A first run is one that begins without a saved position and reads records. Most advice comes up
/// before that is known, so advice that depends on it is held until note() decides. If the run
/// never reads a record, the held advice is not printed.

#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/reporter.h"

namespace spool {

/// The class is thread-safe.
class ReportPolicy final : public Reporter::Sink {
 public:
  struct Options {
    bool quiet = false;
    bool verbose = false;
    bool terminal = false;  ///< Standard error is a terminal.
    /// The command saves its position in a group or a resume file. Any other command counts as a
    /// first run.
    bool saves_position = false;
  };

  explicit ReportPolicy(std::function<void(const Diagnostic&)> print) : print_(std::move(print)) {}

  /// Begins a command, and forgets all earlier advice.
  void configure(const Options& options);
  void report(const Diagnostic& diagnostic) override;
  /// Returns whether a diagnostic of this level would be printed or held.
  [[nodiscard]] bool shows(Level level) const override;
  /// Decides whether this is a first run. kHasReadRecords makes it one, and prints the held advice.
  /// kHasSavedPosition makes it a later run, and drops that advice. Only the first call counts.
  void note(JobFact fact) override;

 private:
  enum class Run : std::uint8_t { kUndecided, kFirst, kLater };
  enum class Action : std::uint8_t { kPrint, kHold, kDrop };

  [[nodiscard]] Action action_for(Level level) const;

  const std::function<void(const Diagnostic&)> print_;
  mutable std::mutex mutex_;  ///< Guards the rest. It is not held while printing, which may block.
  Options options_;
  Run run_ = Run::kFirst;
  std::vector<Diagnostic> held_;   ///< The advice that waits while the run is kUndecided.
  std::set<std::string> advised_;  ///< The texts of recent advice, which are not repeated.
};

}  // namespace spool
