#pragma once
/// Decides which diagnostics are printed; spool(1) has the table.
///
/// Advice is printed in a job's first run: one that begins without a saved position and reads
/// records. Most advice comes up before that is known, so it is held until then.

#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/reporter.h"

namespace spool {

/// Thread-safe.
class ReportPolicy final : public Reporter::Sink {
 public:
  struct Options {
    bool quiet = false;
    bool verbose = false;
    bool terminal = false;        ///< standard error is one
    bool saves_position = false;  ///< in a group or a file; any other command is a first run
  };

  explicit ReportPolicy(std::function<void(const Diagnostic&)> print) : print_(std::move(print)) {}

  /// Begins a command.
  void configure(const Options& options);
  void report(const Diagnostic& diagnostic) override;
  [[nodiscard]] bool shows(Level level) const override;
  void note(JobFact fact) override;

 private:
  enum class Run : std::uint8_t { kUndecided, kFirst, kLater };
  enum class Action : std::uint8_t { kPrint, kHold, kDrop };

  [[nodiscard]] Action action_for(Level level) const;

  const std::function<void(const Diagnostic&)> print_;
  mutable std::mutex mutex_;  ///< guards the rest; not held while printing, which may block
  Options options_;
  Run run_ = Run::kFirst;
  std::vector<Diagnostic> held_;
  std::set<std::string> advised_;  ///< each advice is given once
};

}  // namespace spool
