#pragma once
/// Decides whether to wait for a store that has failed, and for how long. A job waits for a busy
/// store, and with -f also for one that is down.

#include "engine/stages/core/runner.h"

namespace spool {

class StoreRetry {
 public:
  /// A wait is interrupted this often, to look at signals and at the group.
  static constexpr int kTurnMs = 100;

  explicit StoreRetry(RunnerContext& context) : context_(context) {}

  /// Returns `error` if it is final. Otherwise reports it, and sets due_ms().
  [[nodiscard]] Result<void> after(const Error& error) {
    const bool passes = error.code == Errc::kTimeout ||
                        (error.code == Errc::kUnreachable && context_.rules.follows);
    if (!passes) return fail(error);
    ++attempts_.waits;
    due_ms_ = steady_ms() + context_.retries.plan(attempts_, Outcome::kTryLater,
                                                  context_.rules.options, error.summary());
    return {};
  }
  /// Delays the next attempt for a moment, for a reason other than the store.
  void pause() { due_ms_ = steady_ms() + kTurnMs; }
  void on_success() { attempts_ = {}; }
  /// Warns once the store has failed for long.
  void check() { context_.retries.check(attempts_, steady_ms()); }

  [[nodiscard]] bool in_outage() const { return attempts_.waits > 0; }
  /// Returns the time before which the store is not to be tried.
  [[nodiscard]] std::int64_t due_ms() const { return due_ms_; }

  /// Repeats a call until it succeeds or fails for good, or a signal arrives.
  template <class Call>
  [[nodiscard]] std::invoke_result_t<Call> patiently(Call call) {
    for (;;) {
      auto out = call();
      if (out) on_success();
      if (out || pending_signal() != 0) return out;
      TRY(after(out.error()));
      while (steady_ms() < due_ms_ && pending_signal() == 0)
        wait_for({}, kTurnMs);
    }
  }

 private:
  RunnerContext& context_;
  Attempts attempts_;
  std::int64_t due_ms_ = 0;
};

}  // namespace spool
