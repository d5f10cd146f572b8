#pragma once
/// How code tells the user what it has found. It gives each finding the highest level that fits;
/// whether that is printed is decided in one place, by runtime/report_policy.h.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/result.h"

namespace spool {

enum class Level : std::uint8_t {
  kDetail,   ///< what -v asks for
  kRoutine,  ///< a normal outcome, such as having nothing to do
  kAdvice,   ///< follows from how the command is written, so every healthy run would repeat it
  kEvent,    ///< unusual, but the user allowed it or spool handled it
  kAnswer,   ///< the user asked for this very line, as with SIGUSR1
  kWarning,  ///< records were or may have been lost, repeated or garbled, or the job is stuck
  kError,    ///< the command fails
};

struct Diagnostic {
  Level level = Level::kError;
  std::string text;  ///< what happened and where, without a prefix or a final stop
  Hints hints = {};
  std::optional<Errc> code = {};  ///< of the Error that it reports, if any

  /// The text and the hints on one line, for a log or a callback.
  [[nodiscard]] std::string line() const;
};

/// What shows whether this is a job's first run.
enum class JobFact : std::uint8_t { kHasSavedPosition, kHasReadRecords };

/// A handle that is cheap to copy, for any thread. By default it discards everything.
class Reporter {
 public:
  class Sink {
   public:
    virtual ~Sink() = default;
    virtual void report(const Diagnostic& diagnostic) = 0;
    [[nodiscard]] virtual bool shows(Level /*level*/) const { return true; }
    virtual void note(JobFact /*fact*/) {}
  };

  Reporter() = default;
  explicit Reporter(std::shared_ptr<Sink> sink) : sink_(std::move(sink)) {}
  /// Passes every level to `receive`.
  [[nodiscard]] static Reporter to(std::function<void(const Diagnostic&)> receive);
  /// This reporter, for the diagnostics that `keep` accepts.
  [[nodiscard]] Reporter filtered(std::function<bool(const Diagnostic&)> keep) const;

  void report(const Diagnostic& diagnostic) const;
  void report(Level level, const Error& error) const;
  [[gnu::cold]] void error(std::string text, Hints hints = {}) const;
  [[gnu::cold]] void warning(std::string text, Hints hints = {}) const;
  void answer(std::string text) const;
  [[gnu::cold]] void event(std::string text, Hints hints = {}) const;
  [[gnu::cold]] void advice(std::string text, Hints hints = {}) const;
  [[gnu::cold]] void routine(std::string text, Hints hints = {}) const;
  void detail(std::string text) const;

  /// Whether that level may be printed. Only to spare work that nothing but a message needs.
  [[nodiscard]] bool shows(Level level) const { return sink_ && sink_->shows(level); }
  void note(JobFact fact) const;

 private:
  std::shared_ptr<Sink> sink_;
};

}  // namespace spool
