#pragma once
/// Decides which diagnostics a command prints, so that a healthy job under cron is silent. It is
/// the sink behind the console's Reporter.
///
/// - Errors, warnings and answers are always printed, and details only with -v.
/// - Events are printed unless -q is given.
/// - Routine messages are printed on a terminal or with -v, unless -q is given.
/// - Advice is printed like routine messages, and also in a job's first run. A text is printed
/// once.
///
/// A first run begins without a saved position and reads records. Most advice comes up before that
/// is known, so it is held until then. If the run never reads a record, held advice is not printed.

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
  /// Decides whether this is a first run, and prints or drops the held advice. Only the first fact
  /// counts: kHasReadRecords makes it a first run, and kHasSavedPosition a later one.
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
