#include "runtime/report_policy.h"

#include <utility>

#include "base/check.h"

namespace spool {
namespace {

/// This bounds the memory of a command with -f, whose advice can name ever new files.
constexpr std::size_t kAdviceKept = 1000;

}  // namespace

void ReportPolicy::configure(const Options& options) {
  const std::lock_guard guard(mutex_);
  options_ = options;
  run_ = options.saves_position ? Run::kUndecided : Run::kFirst;
  held_.clear();
  advised_.clear();
}

ReportPolicy::Action ReportPolicy::action_for(Level level) const {
  const auto print_if = [](bool wanted) { return wanted ? Action::kPrint : Action::kDrop; };
  const bool attended = options_.terminal || options_.verbose;
  switch (level) {
    case Level::kDetail:
      return print_if(options_.verbose);
    case Level::kRoutine:
      return print_if(!options_.quiet && attended);
    case Level::kAdvice:
      if (!options_.quiet && !attended && run_ == Run::kUndecided) return Action::kHold;
      return print_if(!options_.quiet && (attended || run_ == Run::kFirst));
    case Level::kEvent:
      return print_if(!options_.quiet);
    case Level::kAnswer:
    case Level::kWarning:
    case Level::kError:
      break;
  }
  return Action::kPrint;
}

bool ReportPolicy::shows(Level level) const {
  const std::lock_guard guard(mutex_);
  return action_for(level) != Action::kDrop;
}

void ReportPolicy::report(const Diagnostic& diagnostic) {
  {
    const std::lock_guard guard(mutex_);
    const Action action = action_for(diagnostic.level);
    if (action == Action::kDrop) return;
    if (diagnostic.level == Level::kAdvice) {
      if (advised_.size() >= kAdviceKept) advised_.clear();
      if (!advised_.insert(diagnostic.text).second) return;
    }
    if (action == Action::kHold) {
      if (held_.size() < kAdviceKept) held_.push_back(diagnostic);
      return;
    }
  }
  print_(diagnostic);
}

void ReportPolicy::note(JobFact fact) {
  std::vector<Diagnostic> held;
  {
    const std::lock_guard guard(mutex_);
    CHECK(run_ == Run::kUndecided || held_.empty());
    if (run_ != Run::kUndecided) return;
    run_ = fact == JobFact::kHasReadRecords ? Run::kFirst : Run::kLater;
    held.swap(held_);
    if (run_ == Run::kLater) return;
  }
  for (const Diagnostic& diagnostic : held)
    print_(diagnostic);
}

}  // namespace spool
