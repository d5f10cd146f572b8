#include "base/reporter.h"

#include <utility>

namespace spool {
namespace {

class CallbackSink final : public Reporter::Sink {
 public:
  explicit CallbackSink(std::function<void(const Diagnostic&)> receive)
      : receive_(std::move(receive)) {}
  void report(const Diagnostic& diagnostic) override { receive_(diagnostic); }

 private:
  const std::function<void(const Diagnostic&)> receive_;
};

class FilterSink final : public Reporter::Sink {
 public:
  FilterSink(Reporter next, std::function<bool(const Diagnostic&)> keep)
      : next_(std::move(next)), keep_(std::move(keep)) {}
  void report(const Diagnostic& diagnostic) override {
    if (keep_(diagnostic)) next_.report(diagnostic);
  }
  [[nodiscard]] bool shows(Level level) const override { return next_.shows(level); }
  void note(JobFact fact) override { next_.note(fact); }

 private:
  const Reporter next_;
  const std::function<bool(const Diagnostic&)> keep_;
};

}  // namespace

std::string Diagnostic::line() const {
  return with_hints(text, hints);
}

Reporter Reporter::to(std::function<void(const Diagnostic&)> receive) {
  return Reporter(std::make_shared<CallbackSink>(std::move(receive)));
}

Reporter Reporter::filtered(std::function<bool(const Diagnostic&)> keep) const {
  return Reporter(std::make_shared<FilterSink>(*this, std::move(keep)));
}

void Reporter::report(const Diagnostic& diagnostic) const {
  if (sink_) sink_->report(diagnostic);
}

void Reporter::report(Level level, const Error& error) const {
  report({level, error.summary(), error.hints, error.code});
}

void Reporter::error(std::string text, Hints hints) const {
  report({Level::kError, std::move(text), std::move(hints)});
}

void Reporter::warning(std::string text, Hints hints) const {
  report({Level::kWarning, std::move(text), std::move(hints)});
}

void Reporter::answer(std::string text) const {
  report({Level::kAnswer, std::move(text)});
}

void Reporter::event(std::string text, Hints hints) const {
  report({Level::kEvent, std::move(text), std::move(hints)});
}

void Reporter::advice(std::string text, Hints hints) const {
  report({Level::kAdvice, std::move(text), std::move(hints)});
}

void Reporter::routine(std::string text, Hints hints) const {
  report({Level::kRoutine, std::move(text), std::move(hints)});
}

void Reporter::detail(std::string text) const {
  report({Level::kDetail, std::move(text)});
}

void Reporter::note(JobFact fact) const {
  if (sink_) sink_->note(fact);
}

}  // namespace spool
