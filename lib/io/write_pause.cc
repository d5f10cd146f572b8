#include "io/write_pause.h"

#include <utility>

#include "base/clock.h"
#include "io/dir_locks.h"

namespace spool {
namespace {

std::int64_t present_pause_byte() {
  constexpr std::int64_t kFirstByte = std::int64_t{1} << 62;
  return kFirstByte + SystemClock().now().value();
}

}  // namespace

WritePause::WritePause(Fs& fs, const std::string& root) : until_ms_(steady_ms() + kWritePauseMs) {
  auto file = fs.open(join_path(root, kLocksFile), OpenMode::kRead, 0);
  if (file && (*file)->try_lock(LockKind::kShared, present_pause_byte(), kWritePauseMs))
    locks_ = std::move(*file);
}

bool WritePause::expired() const {
  return steady_ms() >= until_ms_;
}

bool pause_check_due() {
  if (time_is_simulated()) return false;
  thread_local std::int64_t checked_ms = 0;
  const std::int64_t now = steady_ms();
  return std::exchange(checked_ms, now) != now;
}

void wait_out_pause(File& locks) {
  // The pauses of several processes may overlap.
  const std::int64_t until = steady_ms() + kWritePauseMs;
  while (locks.lock_holder(LockKind::kExclusive, present_pause_byte(), 1).value_or(std::nullopt) &&
         steady_ms() < until)
    (void)wait_for({}, 1);
}

}  // namespace spool
