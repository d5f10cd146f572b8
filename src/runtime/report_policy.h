#pragma once
/// Decides which diagnostics a command prints, so that a healthy job under cron is silent. The
/// console's Reporter passes every diagnostic here, and its Level decides:
///
/// - Errors, warnings and answers (lines that the user asked for) are always printed.
/// - Events (unusual, but handled) are printed unless --quiet is given.
/// - Routine messages (normal outcomes) are printed on a terminal or with --verbose, unless --quiet
///   is given.
/// - Advice (on how the command is written) is printed like a routine message, and also in a job's
///   first run without a terminal. The same text is not repeated, until 1,000 texts are remembered
///   and all are forgotten.
/// - Details are printed only with --verbose.
///
/// A first run is one that begins without a saved position and reads records. Most advice comes up
/// before that is known. Such advice is held back until note() tells which kind of run this is. If
/// note() is never called, the held advice is not printed.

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
    /// The command saves its position in a group or a resume file. If false, every run counts as a
    /// first run.
    bool saves_position = false;
  };

  explicit ReportPolicy(std::function<void(const Diagnostic&)> print) : print_(std::move(print)) {}

  /// Begins a command, and forgets all earlier advice.
  void configure(const Options& options);
  /// Prints the diagnostic, holds it back or drops it, by the rules above.
  void report(const Diagnostic& diagnostic) override;
  /// Returns whether a diagnostic of this level would be printed or held.
  [[nodiscard]] bool shows(Level level) const override;
  /// Tells whether this is a first run. Only the first call after configure() counts.
  /// - kHasReadRecords: it is a first run, so the held advice is printed.
  /// - kHasSavedPosition: it is a later run, so the held advice is dropped.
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
