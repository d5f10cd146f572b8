#include "base/long_wait.h"

#include <algorithm>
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

std::atomic<bool> reports_long_waits{false};

struct LongWaits {
  std::mutex mutex;
  std::condition_variable added;
  /// Those that were reported are removed.
  std::map<std::uint64_t, std::pair<std::chrono::steady_clock::time_point, Diagnostic>> pending;
  Reporter reporter;
  std::uint64_t count = 0;
  bool watched = false;
  std::chrono::steady_clock::time_point wakes = std::chrono::steady_clock::time_point::max();

  [[noreturn]] void watch() {
    for (std::unique_lock guard(mutex);;) {
      const auto next =
          std::ranges::min_element(pending, {}, [](const auto& p) { return p.second.first; });
      wakes = pending.empty() ? std::chrono::steady_clock::time_point::max() : next->second.first;
      if (pending.empty()) {
        added.wait(guard);
      } else if (std::chrono::steady_clock::now() < wakes) {
        added.wait_until(guard, wakes);
      } else {
        const Reporter to = reporter;
        const Diagnostic what = std::move(pending.extract(next).mapped().second);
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

LongWait::LongWait(const std::string& what, Level level, std::int64_t after_ms) {
  if (!reports_long_waits) return;
  LongWaits& all = long_waits();
  const std::lock_guard guard(all.mutex);
  id_ = ++all.count;
  const auto due = std::chrono::steady_clock::now() + std::chrono::milliseconds(after_ms);
  all.pending[id_] = {due, Diagnostic{level, "waiting for " + what}};
  if (due < all.wakes) all.added.notify_one();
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
