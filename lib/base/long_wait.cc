#include "base/long_wait.h"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>

#include "base/signals_blocked.h"

namespace spool {
namespace {

constexpr std::chrono::milliseconds kLongWait{LongWait::kReportedAfterMs};

std::atomic<bool> reports_long_waits{false};

struct LongWaits {
  std::mutex mutex;
  std::condition_variable added;
  /// Oldest first; those that were reported are removed.
  std::map<std::uint64_t, std::pair<std::chrono::steady_clock::time_point, Diagnostic>> pending;
  Reporter reporter;
  std::uint64_t count = 0;
  bool watched = false;
  bool asleep = false;  ///< without a deadline

  [[noreturn]] void watch() {
    for (std::unique_lock guard(mutex);;) {
      asleep = pending.empty();
      if (asleep) {
        added.wait(guard);
      } else if (const auto due = pending.begin()->second.first;
                 std::chrono::steady_clock::now() < due) {
        added.wait_until(guard, due);
      } else {
        const Reporter to = reporter;
        const Diagnostic what = std::move(pending.extract(pending.begin()).mapped().second);
        guard.unlock();
        to.report(what);
        guard.lock();
      }
    }
  }
};

/// Never destroyed, because its thread runs until the process ends.
LongWaits& long_waits() {
  static auto* const all = new LongWaits;
  return *all;
}

}  // namespace

void LongWait::report_by(Reporter reporter) {
  const std::lock_guard guard(long_waits().mutex);
  long_waits().reporter = std::move(reporter);
  reports_long_waits = true;
}

LongWait::LongWait(const std::string& what, Level level) {
  if (!reports_long_waits) return;
  LongWaits& all = long_waits();
  const std::lock_guard guard(all.mutex);
  id_ = ++all.count;
  all.pending[id_] = {std::chrono::steady_clock::now() + kLongWait,
                      Diagnostic{level, "waiting for " + what}};
  if (all.asleep) all.added.notify_one();
  if (all.watched) return;
  try {
    const SignalsBlocked blocked;
    std::thread([&all] { all.watch(); }).detach();
    all.watched = true;
  } catch (const std::system_error&) {
    all.pending.clear();  // the wait goes on unreported
  }
}

LongWait::~LongWait() {
  if (id_ == 0) return;
  const std::lock_guard guard(long_waits().mutex);
  long_waits().pending.erase(id_);
}

}  // namespace spool
